// Limits the memory that running commands of all connections collect, by making them wait in turn.
//
// A command does not know beforehand how much it needs, so all could wait for each other. Therefore
// one share at a time lives outside of the pool, and may grow to the limit of a single command.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <deque>

#include "absl/functional/any_invocable.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class MemoryPool {
 public:
  // What one command holds. It must stay at its address until Release().
  struct Share {
    uint64_t bytes = 0;
  };

  // The pool has so many eighths of limits.max_inflight_bytes.
  explicit MemoryPool(Backend& backend, uint64_t eighths = 1)
      : backend_(backend), eighths_(eighths) {}

  // Raises `share` to at least `bytes`. Returns false if it would have to wait.
  [[nodiscard]] bool TryGrow(Share& share, uint64_t bytes);

  // Raises `share` in its turn, and then calls `granted`, perhaps within this call.
  void Grow(Share& share, uint64_t bytes, absl::AnyInvocable<void()> granted);

  // Moves `share` here from another pool. Its memory is in use already, so this pool may exceed its
  // size by one further eighth. Returns false beyond that. REQUIRES: `share` does not wait.
  [[nodiscard]] bool TryAdopt(Share& share, MemoryPool& from);

  // REQUIRES: `share` does not wait.
  void Release(Share& share);
  void StopWaiting(const Share& share);

  [[nodiscard]] bool has_waiters() const { return !waiting_.empty(); }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }

 private:
  struct Waiter {
    Share* share;
    uint64_t bytes;
    absl::AnyInvocable<void()> granted;
  };

  [[nodiscard]] bool Grant(Share& share, uint64_t bytes);
  [[nodiscard]] uint64_t eighth() const {
    return backend_.settings().limits.max_inflight_bytes / 8;
  }

  Backend& backend_;
  const uint64_t eighths_;
  uint64_t bytes_ = 0;  // Of all shares, with `outside_`.
  const Share* outside_ = nullptr;
  std::deque<Waiter> waiting_;
};

}  // namespace kvd::resp
