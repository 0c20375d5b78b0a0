// Decides when a pipeline's stream sends what is queued, in the manner of Nagle's algorithm.
//
// A message costs a node as much as dozens of gets in it, and the more nodes there are, the fewer
// operations each gets at a time. A node with a backlog has enough to do, so further operations
// may wait for a fuller message. The backlog is what was sent behind the newest answered operation:
// those that are overtaken, such as writes to a locked key, hold nothing back.
//
// Gain on two cores: about 1.3 times the gets per second, with 2000 in flight to five nodes. Puts
// gain nothing measurable.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

namespace kvd::client {

class Coalescing {
 public:
  // A node accepts larger messages, but they would delay other clients.
  static constexpr size_t kMaxOperations = 256;
  static constexpr size_t kMaxBytes = size_t{256} << 10U;

  static constexpr size_t kMinBacklog = 64;

  struct Message {
    size_t operations = 0;
    size_t bytes = 0;
    uint64_t highest_tag = 0;  // Later operations have higher tags, unless they are retries.
  };

  // A few large operations fill a message, so those behind them do not wait.
  [[nodiscard]] bool MayWait(size_t queued) const {
    const size_t backlog = std::min(backlog_, unanswered_);
    return backlog >= kMinBacklog && sent_.back().bytes < kMaxBytes &&
           queued < std::min(backlog, kMaxOperations);
  }

  void OnSent(const Message& message) {
    sent_.push_back(message);
    backlog_ += message.operations;
    unanswered_ += message.operations;
  }

  void OnAnswered(uint64_t tag) {
    if (unanswered_ > 0) --unanswered_;
    for (; !sent_.empty() && sent_.front().highest_tag <= tag; sent_.pop_front()) {
      backlog_ -= sent_.front().operations;
    }
  }

 private:
  std::deque<Message> sent_;
  size_t backlog_ = 0;  // The operations of `sent_`.
  size_t unanswered_ = 0;
};

}  // namespace kvd::client
