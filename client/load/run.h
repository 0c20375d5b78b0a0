// A running benchmark load. Each of its simulated users ("callers") executes one operation after
// another until the time is over. Meanwhile another thread reads the statistics.
//
// Threading: thread-safe, by one lock held for a few instructions. The callers run on the load's
// own threads.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/load/pace.h"
#include "client/load/records.h"
#include "client/load/tally.h"
#include "client/load/workload.h"
#include "client/result.h"
#include "common/clock.h"

namespace kvd::load {

struct RunOptions {
  Workload workload;
  size_t callers = 1;                    // The number of concurrent operations, 1 to kMaxCallers.
  std::optional<uint64_t> per_second{};  // Operations per second; nullopt: as fast as possible.
  Duration length = std::chrono::seconds(10);
  uint64_t seed = 1;
  client::Expiry expiry{};  // The expiry that every write sets.
};

inline constexpr size_t kMaxCallers = 4096;

// How long a load waits for its connections before it starts measuring.
inline constexpr Duration kConnectLimit = std::chrono::seconds(1);

// The records of a load. Both objects must outlive the load.
struct Target {
  const RecordFormat& format;
  RecordCount& records;
};

struct Figures {
  Tally tally{};
  Duration elapsed{};  // The run time so far, not counting the wait for late responses.
  // With a fixed rate, the number of operations that could not start because all callers were busy.
  uint64_t not_begun = 0;
};

class Run {
 public:
  virtual ~Run() = default;

  [[nodiscard]] Figures Look() const ABSL_LOCKS_EXCLUDED(mu_) {
    const Duration elapsed = std::min(pace_.Now(), pace_.end());
    const absl::MutexLock lock(&mu_);
    return {.tally = tally_, .elapsed = elapsed, .not_begun = pace_.NotBegun()};
  }

  // Stops starting new operations.
  void Stop() { pace_.Stop(); }

  // Waits until all started operations have finished. Returns false on timeout.
  [[nodiscard]] bool Await(Duration timeout) {
    return ended_.WaitForNotificationWithTimeout(absl::FromChrono(timeout));
  }

 protected:
  // Starts the load's clock. Each of the `threads` that start operations calls OnThreadEnded().
  Run(const RunOptions& options, size_t threads)
      : pace_(Schedule(options.per_second), options.length), at_work_(threads) {}

  [[nodiscard]] Pace& pace() { return pace_; }

  // Records an operation that was due at `due` and has just finished. Computes `ended.latency`.
  void Record(Kind kind, Duration due, OperationResult ended) ABSL_LOCKS_EXCLUDED(mu_) {
    const Timing timing{.due = due, .answered = pace_.Now()};
    ended.latency = timing.latency();
    ended.in_time = timing.answered < pace_.end();
    const absl::MutexLock lock(&mu_);
    tally_.Record(kind, ended);
  }

  void OnThreadEnded() {
    if (--at_work_ == 0) ended_.Notify();
  }

 private:
  Pace pace_;
  std::atomic<size_t> at_work_;
  absl::Notification ended_;
  mutable absl::Mutex mu_;
  Tally tally_ ABSL_GUARDED_BY(mu_);
};

// Runs one thread per caller, each with one blocking call at a time. `client` must outlive the run.
// Destroying the run waits for the calls in flight.
[[nodiscard]] std::unique_ptr<Run> StartCalls(const client::Client& client, Target target,
                                              const RunOptions& options);

// Starts a load that sends all operations through one client::Pipeline. Fails like its Open().
[[nodiscard]] client::Result<std::unique_ptr<Run>> StartPipelined(const client::Options& client,
                                                                  Target target,
                                                                  const RunOptions& options);

}  // namespace kvd::load
