#include "server/node/watch/shared_polls.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "server/node/core/shard.h"

namespace kvd::node {
namespace {

uint64_t MemoryOf(const Lane& lane) {
  constexpr uint64_t kOverhead = 512;
  return kOverhead + 2 * lane.name.size() + sizeof(WatchCursor) * lane.poll.cursors.size();
}

}  // namespace

const LaneStep* SharedPolls::Find(const Lane& lane) const {
  const auto found = steps_.find(lane.name);
  return found == steps_.end() ? nullptr : &found->second;
}

void SharedPolls::Ask(const LanePtr& lane, WatchId watch) {
  const auto [known, is_new] = numbers_.try_emplace(lane->name, last_number_ + 1);
  if (!is_new) return polls_.at(known->second).watches.push_back(watch);
  polls_.try_emplace(++last_number_, Poll{lane, {watch}});
  bytes_ += MemoryOf(*lane);
  if (lane->poll.catch_up) return queued_.push_back(last_number_);
  Send(last_number_, kSmallPageBytes);
}

void SharedPolls::SendQueued(uint32_t max_bytes, const std::function<bool(WatchId)>& is_open) {
  for (; !queued_.empty() && catching_up_ < kMaxCatchingUp; queued_.pop_front()) {
    const uint64_t number = queued_.front();
    if (std::ranges::none_of(polls_.at(number).watches, is_open)) {
      (void)Take(number);
      continue;
    }
    ++catching_up_;
    Send(number, max_bytes);
  }
}

// A poll that was refused does not wait, so that a lasting outage is reported soon.
void SharedPolls::Send(uint64_t number, uint32_t max_bytes) {
  const Poll& poll = polls_.at(number);
  PollOrder order{number, poll.lane->poll};
  order.poll.max_bytes = max_bytes;
  if (order.poll.catch_up || poll.was_refused) order.poll.wait = {};
  const uint32_t shard = ShardOf(order.poll.cursors.front().partition, context_.shard.count);
  if (shard == kFirstShard) return router_.AskForWatch(std::move(order));
  effects_.shard_mail.SendTo(shard, std::move(order));
}

SharedPolls::Poll SharedPolls::Take(uint64_t number) {
  KVD_CHECK(polls_.contains(number), "each poll is answered once");
  Poll poll = std::move(polls_.extract(number).mapped());
  numbers_.erase(poll.lane->name);
  bytes_ -= MemoryOf(*poll.lane);
  return poll;
}

std::optional<SharedPolls::Ended> SharedPolls::OnResult(PollResult result) {
  auto* refusal = std::get_if<Refusal>(&result.result);
  if (refusal != nullptr && !std::exchange(polls_.at(result.number).was_refused, true)) {
    Send(result.number, kSmallPageBytes);
    return std::nullopt;
  }
  Poll poll = Take(result.number);
  if (poll.lane->poll.catch_up) --catching_up_;
  if (refusal != nullptr) return Ended{poll.lane, std::move(poll.watches), std::move(*refusal)};
  LaneStep step = StepOf(*poll.lane, std::get<WatchPage>(std::move(result.result)));
  if (step.has_moved) Keep(poll.lane, step);
  return Ended{poll.lane, std::move(poll.watches), std::move(step)};
}

// Only steps that move are kept, because a watcher could follow others in a circle.
void SharedPolls::Keep(const LanePtr& lane, const LaneStep& step) {
  if (!steps_.try_emplace(lane->name, step).second) return;
  order_.push_back({lane, context_.now + kKeptFor, step.bytes + MemoryOf(*lane)});
  kept_bytes_ += order_.back().bytes;
}

void SharedPolls::Trim() {
  while (!order_.empty() && (kept_bytes_ > kMaxKeptBytes || NextWakeAt() <= context_.now)) {
    steps_.erase(order_.front().lane->name);
    kept_bytes_ -= order_.front().bytes;
    order_.pop_front();
  }
}

}  // namespace kvd::node
