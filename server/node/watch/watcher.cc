#include "server/node/watch/watcher.h"

#include <algorithm>

#include "common/check.h"
#include "server/node/core/shard.h"
#include "server/node/watch/watch_token.h"

namespace kvd::node {

Watcher::Watcher(const std::vector<LanePtr>& lanes, std::string token_head, uint32_t shards)
    : token_head_(std::move(token_head)), shards_(shards) {
  for (const LanePtr& lane : lanes) slots_.push_back({lane});
}

void Watcher::BeginBehind(std::shared_ptr<const WatchPage> state,
                          const std::vector<LanePtr>& lanes) {
  slots_.clear();
  for (const LanePtr& lane : lanes) slots_.push_back({.lane = lane, .as_of = state->as_of});
  if (!state->events.empty()) pages_.push_back(std::move(state));
}

std::optional<Watcher::Asked> Watcher::EndWait(const Lane& lane) {
  const auto ends = [&](LanePtr& asked) {
    return asked && (asked.get() == &lane || asked->name == lane.name) &&
           std::exchange(asked, nullptr);
  };
  for (size_t place = 0; place < slots_.size(); ++place) {
    if (ends(slots_[place].asked)) return Asked{place, false};
    if (ends(slots_[place].asked_toward)) return Asked{place, true};
  }
  return std::nullopt;
}

void Watcher::Take(size_t place, const LaneStep& step) {
  KVD_CHECK(!slots_.at(place).asked, "a lane does not move while it waits for its poll");
  const WatchPage& page = *step.page;
  if (step.left_out) {
    const Slot& whole = slots_[place];
    slots_.push_back({.lane = step.left_out,
                      .is_exact = whole.is_exact,
                      .is_placed = whole.is_placed,
                      .as_of = whole.as_of});
  }
  TakePart(place, step);
  Slot& slot = slots_[place];
  slot.is_placed = true;
  slot.owner = {page.node, page.shard};
  if (!page.behind) slot.as_of = std::max(slot.as_of, page.as_of);
  JoinSameOwner(place);
}

void Watcher::TakePart(size_t place, const LaneStep& step) {
  if (!step.page->events.empty()) pages_.push_back(step.page);
  slots_[place].lane = step.served;
  slots_[place].is_exact = step.is_exact;
}

// Owners hand over their partitions one by one, and each would otherwise keep a lane of its own.
// The answer to a poll that the other slot waits for is ignored.
void Watcher::JoinSameOwner(size_t place) {
  Slot& slot = slots_[place];
  if (!slot.lane->follows()) return;
  const auto shard_of = [this](const Slot& one) {
    return ShardOf(one.lane->poll.cursors.front().partition, shards_);
  };
  const auto other = std::ranges::find_if(slots_, [&](const Slot& each) {
    return &each != &slot && each.owner == slot.owner && each.lane->follows() &&
           shard_of(each) == shard_of(slot);
  });
  if (other == slots_.end()) return;
  slot.lane = Join(*slot.lane, *other->lane);
  slot.as_of = std::min(slot.as_of, other->as_of);
  slots_.erase(other);
}

bool Watcher::IsCaughtUp() const {
  return std::ranges::none_of(slots_, [](const Slot& slot) { return slot.lane->poll.confirm; });
}

WatchUpdate Watcher::TakeUpdate() {
  std::vector<const Lane*> lanes;
  lanes.reserve(slots_.size());
  for (const Slot& slot : slots_) lanes.push_back(slot.lane.get());
  const bool is_caught_up = IsCaughtUp();
  KVD_CHECK(is_caught_up || !was_caught_up_, "a watch that has caught up stays so");
  was_caught_up_ = is_caught_up;
  return {.id = {},
          .pages = TakePages(),
          .token = MakeToken(token_head_, lanes),
          .caught_up = was_caught_up_,
          .as_of = std::ranges::min_element(slots_, {}, &Slot::as_of)->as_of,
          .strict = lanes.front()->poll.strict};
}

// The next update begins with another lane, so that a busy one cannot fill them all.
std::vector<std::shared_ptr<const WatchPage>> Watcher::TakePages() {
  std::rotate(slots_.begin(), slots_.begin() + 1, slots_.end());
  return std::exchange(pages_, {});
}

}  // namespace kvd::node
