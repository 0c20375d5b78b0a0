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

// Threading: thread-safe; one consumer. With std::mutex, against the house rule: abseil of this age
// waits by the wall clock, and a node must not sleep for an hour because somebody set the time.
template <typename T>
class Queue {
 public:
  // False, and `item` is dropped, if the queue is closed. Whoever pushes bounds what is queued.
  bool Push(T item) {
    const std::lock_guard lock(mu_);
    if (closed_) return false;
    items_.push_back(std::move(item));
    if (items_.size() == 1) changed_.notify_one();  // Else the consumer was told already.
    return true;
  }

  // Waits for an item, for Close() or until `deadline`, an instant of SteadyClock; takes
  // everything. Instant::max() waits for as long as it takes, an instant that has passed not at
  // all.
  std::vector<T> TakeAll(Instant deadline) {
    std::unique_lock lock(mu_);
    const auto ready = [this] { return !items_.empty() || closed_; };
    if (deadline == Instant::max()) {
      changed_.wait(lock, ready);
    } else {
      changed_.wait_until(lock, std::chrono::steady_clock::time_point(deadline.time_since_epoch()),
                          ready);
    }
    return std::exchange(items_, {});
  }

  // What is queued stays to be taken; nothing more is accepted.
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
