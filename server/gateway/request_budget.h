// Limits the bytes of large operations from their arrival to their answer. The node has such a
// limit too, but does not see an operation while it waits in the queue of a shard. That queue
// counts only events, which is enough for small operations.
//
// Threading: thread-safe, without a lock.
#pragma once

#include <atomic>
#include <cstdint>

namespace kvd::gateway {

class RequestBudget {
 public:
  explicit RequestBudget(uint64_t max_inflight_bytes) { SetMaxInflightBytes(max_inflight_bytes); }

  // Half, because the node holds a write twice: as an operation and as a log entry.
  void SetMaxInflightBytes(uint64_t bytes) { capacity_ = bytes / 2; }

  // Returns false if the budget is used up. A small operation always passes.
  [[nodiscard]] bool Take(uint64_t bytes) {
    if (bytes < kLargeBytes) return true;
    for (uint64_t taken = bytes_; taken < capacity_;) {
      if (bytes_.compare_exchange_weak(taken, taken + bytes)) return true;
    }
    return false;
  }

  // REQUIRES: Take(bytes) has returned true.
  void GiveBack(uint64_t bytes) {
    if (bytes >= kLargeBytes) bytes_ -= bytes;
  }

 private:
  static constexpr uint64_t kLargeBytes = 2048;

  std::atomic<uint64_t> capacity_ = 0;
  std::atomic<uint64_t> bytes_ = 0;
};

}  // namespace kvd::gateway
