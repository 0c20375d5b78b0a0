#include "server/raft/durability.h"

#include <algorithm>

#include "common/check.h"

namespace kvd::raft {

void Durability::TruncateFrom(Index from) {
  const Index kept = from - 1;
  for (Written& write : in_flight_) write.to = std::min(write.to, kept);
  last_ = std::min(last_, kept);
  written_ = std::min(written_, kept);
  durable_ = std::min(durable_, kept);
}

void Durability::Reset(Index index, Term term) {
  for (Written& write : in_flight_) write.to = 0;
  reset_ = {.index = index, .term = term};
  last_ = index;
  written_ = index;
  durable_ = index;  // The installed snapshot is already durable.
}

bool Durability::IsDirty() const {
  return hard_state_changed_ || reset_.has_value() || last_ > written_;
}

Durability::Plan Durability::Begin() {
  KVD_CHECK(IsDirty(), "a write has something to say");
  Plan plan{.number = next_++,
            .hard_state = hard_state_changed_,
            .from = written_ + 1,
            .to = last_,
            .reset = reset_};
  if (hard_state_changed_) hard_state_number_ = plan.number;
  if (reset_.has_value()) reset_number_ = plan.number;
  hard_state_changed_ = false;
  reset_.reset();
  written_ = last_;
  in_flight_.push_back({plan.number, plan.to});
  return plan;
}

void Durability::OnDurable(uint64_t number) {
  KVD_CHECK_OP(<, number, next_);
  auto* write = in_flight_.begin();
  for (; write != in_flight_.end() && write->number <= number; ++write) {
    durable_ = std::max(durable_, write->to);
  }
  in_flight_.erase(in_flight_.begin(), write);
  done_ = std::max(done_, number);
}

uint64_t Durability::HardStateNumber() const {
  return hard_state_changed_ ? next_ : hard_state_number_;
}

uint64_t Durability::NumberOf(Index index) const {
  if (index > written_ || reset_.has_value()) return next_;
  const auto carries = [&](const Written& write) { return write.to >= index; };
  if (index <= durable_) return reset_number_;
  const auto it = std::ranges::find_if(in_flight_, carries);
  KVD_CHECK(it != in_flight_.end(), "an entry that was written is under way or durable");
  return std::max(it->number, reset_number_);
}

}  // namespace kvd::raft
