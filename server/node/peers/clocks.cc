#include "server/node/peers/clocks.h"

#include <algorithm>
#include <vector>

#include "server/partition/operation.h"

namespace kvd::node {
namespace {

// The minimum time between adjustments of this node's clock. An adjustment is at most 1 % of the
// time since the previous one, so much more frequent ones would be rounded to zero.
constexpr Duration kAdjustEvery = std::chrono::milliseconds(100);

// Heartbeats carry the estimated clock of a member that has been silent this long.
constexpr Duration kPassOnAfter = std::chrono::milliseconds(500);

std::chrono::microseconds Micros(Duration duration) {
  return std::chrono::duration_cast<std::chrono::microseconds>(duration);
}

}  // namespace

Clocks::Reading Clocks::ReadingOf(UnixMillis time) const {
  const std::chrono::milliseconds told(std::min(time, partition::kLatestTime));
  return {.offset = told - Micros(context_.now.time_since_epoch()), .taken = context_.now};
}

UnixMillis Clocks::TimeBy(const Reading& reading) const {
  const auto time = reading.offset + Micros(context_.now.time_since_epoch());
  return static_cast<UnixMillis>(std::max<int64_t>(time / std::chrono::milliseconds(1), 1));
}

void Clocks::OnWallClock(UnixMillis wall) {
  if (own_ && context_.now - own_->taken < kAdjustEvery) return;
  Reading reading = ReadingOf(wall);
  const auto of_wall = reading.offset;
  if (own_) {
    const auto most = Micros(context_.now - own_->taken) / 100;
    reading.offset = std::clamp(reading.offset, own_->offset - most, own_->offset + most);
  }
  own_ = reading;
  wall_clock_lead_ = std::chrono::round<std::chrono::milliseconds>(of_wall - reading.offset);
}

void Clocks::OnHeartbeat(NodeId peer, const Incarnation& incarnation, const Heartbeat& heartbeat) {
  if (heartbeat.clock == 0) return;
  Reading reading = ReadingOf(heartbeat.clock);
  reading.incarnation = incarnation;
  Reading& known = peers_[peer];
  if (known.incarnation == incarnation) {
    // A running peer's clock loses at most 1 % plus drift. If it seems to have lost more than 2 %,
    // the heartbeat was delayed, so the estimate is lowered by no more than that.
    const auto most = Micros(context_.now - known.taken) / 50;
    reading.offset = std::max(reading.offset, known.offset - most);
  }
  known = reading;
  for (const auto& [member, time] : heartbeat.silent_clocks) {
    if (member == context_.self || context_.topology->Find(member) == nullptr) continue;
    // For a silent member, adopt the peer's estimate of its clock if that is later than ours. Our
    // estimate falls behind while this machine is suspended.
    const Reading passed = ReadingOf(time);
    Reading& remembered = peers_.try_emplace(member, passed).first->second;
    const bool is_silent = context_.now - remembered.taken >= kPassOnAfter;
    if (is_silent && passed.offset > remembered.offset) remembered = passed;
  }
}

void Clocks::AddTo(Heartbeat& heartbeat) const {
  heartbeat.clock = Of(context_.self).value_or(0);
  for (const auto& [member, reading] : peers_) {
    if (context_.now - reading.taken < kPassOnAfter) continue;
    if (context_.topology->Find(member) == nullptr) continue;
    heartbeat.silent_clocks.emplace_back(member, TimeBy(reading));
  }
}

std::optional<UnixMillis> Clocks::Of(NodeId member) const {
  if (member == context_.self) return own_ ? std::optional(TimeBy(*own_)) : std::nullopt;
  const auto known = peers_.find(member);
  if (known == peers_.end()) return std::nullopt;
  return TimeBy(known->second);
}

std::optional<UnixMillis> Clocks::Median() const {
  std::vector<UnixMillis> times;
  for (const topology::Member& member : context_.topology->members) {
    if (const auto time = Of(member.id)) times.push_back(*time);
  }
  if (times.empty()) return std::nullopt;
  std::ranges::sort(times);
  return times[(times.size() - 1) / 2];
}

std::optional<std::chrono::milliseconds> Clocks::LeadOf(NodeId member) const {
  const auto theirs = Of(member);
  const auto ours = Of(context_.self);
  if (!theirs || !ours) return std::nullopt;
  return std::chrono::milliseconds(static_cast<int64_t>(*theirs) - static_cast<int64_t>(*ours));
}

}  // namespace kvd::node
