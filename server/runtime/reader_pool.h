// Threads that read the store side by side, so that a slow disk has many reads in flight.
//
// While the disk is quick, one thread does all tasks and reports them together, because a thread
// switch costs more than a read from the kernel's cache. Up to `quick_threads` share a backlog.
// Threads start when they are first needed.
//
// Owns: its threads. Threading: thread-safe.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/clock.h"
#include "server/driver/report.h"

namespace kvd::runtime {

// Whoever has read about this many bytes of values stops reading until the node has handled them.
// This limits the memory that the values use.
inline constexpr uint64_t kEnoughValueBytes = uint64_t{32} << 20U;

class ReaderPool {
 public:
  static constexpr size_t kMaxThreads = 32;

  // Appends its results, if it has any.
  using Task = absl::AnyInvocable<void(driver::Reports&)>;

  struct Options {
    const char* name;  // Of the threads.
    size_t max_threads = kMaxThreads;
    size_t quick_threads = 1;
    std::function<bool()> is_slow;
    std::function<void(driver::Reports)> on_done;

    // Returns when the reports given to on_done have been handled.
    std::function<void()> await_handled = [] {};
  };

  // `clock` must outlive the pool.
  ReaderPool(Options options, const Clock& clock) : options_(std::move(options)), clock_(clock) {}
  ~ReaderPool() { Stop(); }
  ReaderPool(const ReaderPool&) = delete;
  ReaderPool& operator=(const ReaderPool&) = delete;

  void Do(Task task) { DoAll({&task, 1}); }
  void DoAll(std::span<Task> tasks);  // Moves from `tasks`.

  // Waits for the running tasks. Queued and later ones are dropped.
  void Stop();

 private:
  void Run();
  [[nodiscard]] bool NeedsThread() const;
  void WakeAndUnlock(std::unique_lock<std::mutex>& lock);
  [[nodiscard]] Task Take(bool waits);

  const Options options_;
  const Clock& clock_;
  std::mutex mu_;  // Guards all below. See queue.h for why it is no absl::Mutex.
  std::condition_variable woken_;
  std::deque<Task> tasks_;
  size_t awake_ = 0;     // Threads that will look for a task before they sleep.
  size_t wakeups_ = 0;   // Those of them that have yet to wake up.
  Instant progress_at_;  // When a task was last taken, or a thread woken.
  bool is_stopped_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace kvd::runtime
