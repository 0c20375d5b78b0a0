#include "server/node/watch/shared_polls.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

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
  WatchPoll request = poll.lane->poll;
  request.max_bytes = max_bytes;
  if (request.catch_up || poll.was_refused) request.wait = {};
  const Instant deadline = context_.now + request.wait + admission_.limits().request_default;
  subrequests_.Send(std::move(request), deadline,
                    [this, number](Result&& result) { OnResult(number, std::move(result)); });
}

SharedPolls::Poll SharedPolls::Take(uint64_t number) {
  KVD_CHECK(polls_.contains(number), "each poll is answered once");
  Poll poll = std::move(polls_.extract(number).mapped());
  numbers_.erase(poll.lane->name);
  bytes_ -= MemoryOf(*poll.lane);
  return poll;
}

void SharedPolls::OnResult(uint64_t number, Result result) {
  auto* refusal = std::get_if<Refusal>(&result);
  if (refusal != nullptr && !std::exchange(polls_.at(number).was_refused, true)) {
    return Send(number, kSmallPageBytes);
  }
  Poll poll = Take(number);
  if (poll.lane->poll.catch_up) --catching_up_;
  if (refusal != nullptr)
    return on_ended_({poll.lane, std::move(poll.watches), std::move(*refusal)});
  LaneStep step = StepOf(*poll.lane, std::get<WatchPage>(std::move(result)));
  if (step.has_moved) Keep(poll.lane, step);
  on_ended_({poll.lane, std::move(poll.watches), std::move(step)});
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
