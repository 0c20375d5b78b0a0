// Runs long work, so that the port's thread stays free. Users take turns, one job at a time, and
// the jobs of each keep their order.
//
// Owns: one thread, from the first job on. Threading: its methods are for one other thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"

namespace kvd::resp {

class Worker {
 public:
  ~Worker() { Stop(); }

  void Post(uint64_t user, absl::AnyInvocable<void()> job) ABSL_LOCKS_EXCLUDED(mu_);

  // Waits for the running job. No other is run afterwards. Stopping twice is a no-op.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // nullptr after Stop().
  [[nodiscard]] absl::AnyInvocable<void()> AwaitJob() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool HasNewsLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return is_stopped_ || !jobs_.empty();
  }

  std::thread thread_;
  absl::Mutex mu_;
  // By user. No queue is empty.
  std::map<uint64_t, std::deque<absl::AnyInvocable<void()>>> jobs_ ABSL_GUARDED_BY(mu_);
  uint64_t last_user_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::resp
