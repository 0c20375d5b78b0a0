#include "server/raft/outbox.h"

#include <algorithm>
#include <utility>

namespace kvd::raft {

void Outbox::Hold(uint64_t number, Outgoing message) {
  held_.insert(std::ranges::upper_bound(held_, number, {}, &Held::number),
               {number, std::move(message)});
}

void Outbox::Release(uint64_t number, Term term) {
  const auto end = std::ranges::upper_bound(held_, number, {}, &Held::number);
  for (auto it = held_.begin(); it != end; ++it) {
    if (it->message.message.term >= term) ready_.push_back(std::move(it->message));
  }
  held_.erase(held_.begin(), end);
}

std::vector<Outgoing> Outbox::TakeReady() {
  return std::exchange(ready_, {});
}

}  // namespace kvd::raft
