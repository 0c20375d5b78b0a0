#include "server/node/requests/read_confirmations.h"

#include <algorithm>
#include <chrono>

namespace kvd::node {
namespace {

// The longest that new reads wait for the round in flight: roughly one round trip under load.
constexpr Duration kGatherFor = std::chrono::milliseconds(2);

}  // namespace

std::vector<Ticket> ReadConfirmations::Begin(Instant now) {
  begun_ = now;
  begin_at_ = now + kGatherFor;
  const bool is_late = !in_flight_.empty() && now >= in_flight_.begin()->second.since + kLateAfter;
  is_thrifty_ = next_.size() >= kManyReads && now >= thrifty_from_ && !is_late;
  has_left_out_ = is_thrifty_ || (has_left_out_ && !in_flight_.empty());
  return std::exchange(next_, {});
}

raft::ReadId ReadConfirmations::Await(Ticket read) {
  const raft::ReadId id{++last_id_};
  in_flight_.emplace_hint(in_flight_.end(), id, InFlight{read, begun_});
  return id;
}

std::optional<Ticket> ReadConfirmations::End(raft::ReadId id) {
  const auto ended = in_flight_.extract(id);
  return ended ? std::optional(ended.mapped().read) : std::nullopt;
}

Instant ReadConfirmations::LateAt() const {
  if (!has_left_out_ || in_flight_.empty()) return Instant::max();
  return in_flight_.begin()->second.since + kLateAfter;
}

bool ReadConfirmations::TakeLate(Instant now) {
  if (now < LateAt()) return false;
  has_left_out_ = false;
  thrifty_from_ = now + kAskAllFor;
  return true;
}

Instant ReadConfirmations::NextWakeAt() const {
  return std::min(LateAt(), next_.empty() ? Instant::max() : begin_at_);
}

}  // namespace kvd::node
