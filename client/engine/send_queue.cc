#include "client/engine/send_queue.h"

#include <algorithm>

namespace kvd::client {

uint64_t SendQueue::Push(const Attempt& attempt, size_t bytes, bool may_wait) {
  is_urgent_ = !may_wait || (is_urgent_ && !queued_.empty());
  queued_.push_back({attempt, bytes});
  return front_position_ + queued_.size() - 1;
}

bool SendQueue::Withdraw(uint64_t position) {
  if (position < front_position_) return false;
  queued_.at(position - front_position_).is_withdrawn = true;
  if (position == front_position_) PopFront();
  return true;
}

std::vector<Attempt> SendQueue::TakeMessage() {
  std::vector<Attempt> attempts;
  if (!IsDue()) return attempts;
  attempts.reserve(std::min(queued_.size(), Coalescing::kMaxOperations));
  Coalescing::Message message;
  while (!queued_.empty() && message.operations < Coalescing::kMaxOperations &&
         message.bytes < Coalescing::kMaxBytes) {
    const Queued& next = queued_.front();
    ++message.operations;
    message.bytes += next.bytes;
    message.highest_tag = std::max(message.highest_tag, next.attempt.call);
    attempts.push_back(next.attempt);
    PopFront();
  }
  coalescing_.OnSent(message);
  return attempts;
}

void SendQueue::PopFront() {
  do {
    queued_.pop_front();
    ++front_position_;
  } while (!queued_.empty() && queued_.front().is_withdrawn);
}

}  // namespace kvd::client
