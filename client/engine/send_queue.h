// The attempts that wait to be sent on the stream of one connection. Each of them is either taken
// for a message or withdrawn, and never both.
//
// Pure. Threading: confined to the engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "client/engine/coalescing.h"
#include "client/engine/events.h"

namespace kvd::client {

class SendQueue {
 public:
  SendQueue() = default;
  explicit SendQueue(ConnectionId connection) : connection_(connection) {}

  // Returns the attempt's position. `may_wait`: it may wait for a fuller message, until Hurry().
  [[nodiscard]] uint64_t Push(const Attempt& attempt, size_t bytes, bool may_wait);
  void Hurry() { is_urgent_ = true; }

  // Takes an attempt out of the queue. Returns false if it has been sent.
  bool Withdraw(uint64_t position);

  [[nodiscard]] bool IsDue() const {
    return !queued_.empty() && (is_urgent_ || !coalescing_.MayWait(queued_.size()));
  }
  [[nodiscard]] std::vector<Attempt> TakeMessage();
  void OnResponse(CallId call) { coalescing_.OnAnswered(call); }

  [[nodiscard]] ConnectionId connection() const { return connection_; }

 private:
  struct Queued {
    Attempt attempt;
    size_t bytes = 0;
    bool is_withdrawn = false;
  };

  // Removes the front of the queue, and the withdrawn attempts behind it.
  void PopFront();

  ConnectionId connection_;
  std::deque<Queued> queued_;
  uint64_t front_position_ = 0;
  bool is_urgent_ = false;  // Something in `queued_` may not wait.
  Coalescing coalescing_;
};

}  // namespace kvd::client
