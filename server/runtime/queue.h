// A queue between threads whose consumer always takes everything that is queued, in order. Batches
// therefore grow with the load, and nothing waits for a batch to fill.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

#include "common/clock.h"

namespace kvd::runtime {

// Threading: thread-safe; one consumer. Uses std::mutex, because older versions of absl::Mutex time
// their waits by the wall clock, and setting the clock must not stall a node.
template <typename T>
class Queue {
 public:
  // Returns false, and drops `item`, if the queue is closed. Producers must bound the queue's size.
  bool Push(T item) {
    std::unique_lock lock(mu_);
    if (closed_) return false;
    items_.push_back(std::move(item));
    const bool is_first = items_.size() == 1;  // Later items need no notification.
    lock.unlock();
    if (is_first) changed_.notify_one();
    return true;
  }

  // Waits for an item, for Close() or until `deadline` on SteadyClock, and takes all items.
  // Instant::max() waits without limit; a past deadline does not wait.
  std::vector<T> TakeAll(Instant deadline) {
    std::unique_lock lock(mu_);
    const auto ready = [this] { return !items_.empty() || closed_; };
    if (deadline == Instant::max()) {
      changed_.wait(lock, ready);
    } else if (deadline > Instant{}) {
      // The standard library subtracts the present time, which would overflow for Instant::min().
      changed_.wait_until(lock, std::chrono::steady_clock::time_point(deadline.time_since_epoch()),
                          ready);
    }
    return std::exchange(items_, {});
  }

  // Refuses further items. Those already queued can still be taken.
  void Close() {
    const std::lock_guard lock(mu_);
    closed_ = true;
    changed_.notify_one();
  }

  [[nodiscard]] bool IsEmpty() {
    const std::lock_guard lock(mu_);
    return items_.empty();
  }

  // True if nothing is queued and nothing ever will be.
  [[nodiscard]] bool IsFinished() {
    const std::lock_guard lock(mu_);
    return closed_ && items_.empty();
  }

 private:
  std::mutex mu_;
  std::condition_variable changed_;
  std::vector<T> items_;
  bool closed_ = false;
};

}  // namespace kvd::runtime
