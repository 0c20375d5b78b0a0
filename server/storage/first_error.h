// Remembers the first error that leaves the content of the disk in doubt. The error is permanent,
// and is reported once.
//
// Threading: thread-safe. The `on_fatal` callback is called without this object's mutex held.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/status.h"

namespace kvd::storage {

class FirstError {
 public:
  // `on_fatal` is called at most once, by the first thread that calls Fail(). It may be empty.
  explicit FirstError(std::function<void(const Status&)> on_fatal)
      : on_fatal_(std::move(on_fatal)) {}

  void Fail(const Status& error) ABSL_LOCKS_EXCLUDED(mu_) {
    {
      const absl::MutexLock lock(&mu_);
      if (!error_.ok()) return;
      error_ = error;
    }
    failed_.store(true, std::memory_order_release);
    if (on_fatal_) on_fatal_(error);
  }

  [[nodiscard]] Status Check() const ABSL_LOCKS_EXCLUDED(mu_) {
    if (!failed_.load(std::memory_order_acquire)) return OkStatus();
    const absl::MutexLock lock(&mu_);
    return error_;
  }

 private:
  const std::function<void(const Status&)> on_fatal_;
  std::atomic<bool> failed_ = false;  // Lets Check() skip the lock while there is no error.
  mutable absl::Mutex mu_;
  Status error_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::storage
