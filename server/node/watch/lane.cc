#include "server/node/watch/lane.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "server/node/core/shard.h"
#include "server/node/watch/recent_events.h"

namespace kvd::node {
namespace {

// Polls must come often enough to keep the owners recording.
constexpr Duration kLongestWait = RecentEvents::kWatchedFor / 2;

LanePtr MakeLane(WatchPoll poll, WatchId only_for) {
  KVD_CHECK(!poll.cursors.empty(), "a lane has a partition");
  if (!poll.confirm) only_for = {};
  std::string cursors = partition::EncodeCursors(poll.cursors);
  std::string reigns = partition::EncodeReigns(poll.cursors);
  ByteWriter name;
  name.Reserve(cursors.size() + reigns.size() + poll.query.key.size() + 40);
  name.U64(only_for.value).U64(static_cast<uint64_t>(poll.wait.count()));
  name.U64(poll.snapshot.value_or(0));
  for (const bool flag : {poll.query.is_prefix, poll.query.omit_values, poll.query.with_events,
                          poll.confirm, poll.catch_up, poll.strict}) {
    name.U8(flag ? 1 : 0);
  }
  name.String(poll.query.key).Raw(cursors).Raw(reigns);
  return std::make_shared<const Lane>(
      Lane{std::move(poll), only_for, std::move(cursors), std::move(reigns), name.Take()});
}

// A poll like that of `lane`, for other cursors.
WatchPoll PollLike(const Lane& lane, std::vector<WatchCursor> cursors) {
  return {.query = lane.poll.query,
          .cursors = std::move(cursors),
          .confirm = lane.poll.confirm,
          .catch_up = lane.poll.catch_up,
          .wait = lane.poll.wait,
          .strict = lane.poll.strict};
}

bool IsAtItsIndex(const WatchCursor& cursor) {
  return cursor.phase == WatchCursor::Phase::kFollow && cursor.view <= cursor.index;
}

// Events from the disk come last in a page.
bool IsExact(const WatchPoll& poll, const WatchPage& page) {
  if (!page.behind) return true;
  const bool is_of_memory =
      !poll.catch_up || (!page.events.empty() && !page.events.back().catching_up);
  return is_of_memory && std::ranges::all_of(page.cursors, IsAtItsIndex);
}

// REQUIRES: one of `cursors` is of the partition.
auto& CursorIn(auto& cursors, PartitionId partition) {
  return *std::ranges::lower_bound(cursors, partition, {}, &WatchCursor::partition);
}

bool IsBeyond(const Moment& moment, const WatchEvent& event) {
  return event.version > moment.IndexOf(event.partition);
}

}  // namespace

std::vector<LanePtr> FirstLanes(WatchId watch, const WatchRequest& request,
                                std::vector<WatchCursor> cursors, uint32_t shards, bool confirm) {
  std::map<uint32_t, std::vector<WatchCursor>> by_shard;
  for (WatchCursor& cursor : cursors) {
    by_shard[ShardOf(cursor.partition, shards)].push_back(std::move(cursor));
  }
  std::vector<LanePtr> lanes;
  lanes.reserve(by_shard.size());
  for (auto& [shard, of_shard] : by_shard) {
    lanes.push_back(MakeLane({.query = request.query,
                              .cursors = std::move(of_shard),
                              .confirm = confirm,
                              .catch_up = true,
                              .wait = std::min(request.progress, kLongestWait),
                              .strict = request.strict},
                             watch));
  }
  return lanes;
}

LaneStep StepOf(const Lane& lane, WatchPage page) {
  KVD_CHECK(IsPageOf(lane.poll, page), "a page has only what its poll asked for");
  std::vector<WatchCursor> left_out;
  std::ranges::set_difference(lane.poll.cursors, page.cursors, std::back_inserter(left_out), {},
                              &WatchCursor::partition, &WatchCursor::partition);
  const bool has_moved = !std::ranges::all_of(page.cursors, [&](const WatchCursor& cursor) {
    return cursor == CursorIn(lane.poll.cursors, cursor.partition);
  });
  const bool is_exact = IsExact(lane.poll, page);
  WatchPoll next = PollLike(lane, std::exchange(page.cursors, {}));
  next.confirm = next.confirm && page.behind;
  next.catch_up = page.behind;
  LaneStep step{.page = nullptr,
                .bytes = page.bytes(),
                .served = MakeLane(std::move(next), lane.only_for),
                .left_out = nullptr,
                .has_moved = has_moved,
                .is_exact = is_exact};
  step.page = std::make_shared<const WatchPage>(std::move(page));
  if (!left_out.empty())
    step.left_out = MakeLane(PollLike(lane, std::move(left_out)), lane.only_for);
  return step;
}

LanePtr Join(const Lane& one, const Lane& other) {
  KVD_CHECK(one.follows() && other.follows(), "only lanes that have caught up are joined");
  KVD_CHECK(one.poll.query == other.poll.query, "joined lanes are of one watch");
  std::vector<WatchCursor> cursors;
  std::ranges::merge(one.poll.cursors, other.poll.cursors, std::back_inserter(cursors), {},
                     &WatchCursor::partition, &WatchCursor::partition);
  KVD_CHECK(std::ranges::adjacent_find(cursors, {}, &WatchCursor::partition) == cursors.end(),
            "a partition is in one lane of a watch");
  return MakeLane(PollLike(one, std::move(cursors)), WatchId{});
}

bool HasReached(const Moment& moment, const WatchCursor& cursor) {
  return IsAtItsIndex(cursor) && cursor.index >= moment.IndexOf(cursor.partition);
}

bool HasPassed(const Moment& moment, const WatchCursor& cursor) {
  return cursor.newest() > moment.IndexOf(cursor.partition);
}

// Without the other cursors, events beyond the moment cannot fill every page. The poll waits a
// little, or it would be repeated without a pause at an owner that has not applied so far.
LanePtr Toward(const Moment& moment, const Lane& lane) {
  std::vector<WatchCursor> behind;
  for (const WatchCursor& cursor : lane.poll.cursors) {
    if (!HasReached(moment, cursor)) behind.push_back(cursor);
  }
  if (behind.empty()) return nullptr;
  WatchPoll poll = PollLike(lane, std::move(behind));
  poll.confirm = false;
  poll.wait = std::chrono::milliseconds(1);
  if (moment.snapshot) poll.snapshot = moment.snapshot->id();
  return MakeLane(std::move(poll), WatchId{});
}

// A cursor that has passed the moment can be taken back only if it got there by single changes. An
// event from the disk may stand for earlier ones too, and keys that were read from a later state
// lack those that were deleted in between. The cursor also needs the reign of the moment's index,
// which is known only if the reigns before and behind it are the same.
bool CanStopAt(const Moment& moment, const Lane& lane, const LaneStep& step) {
  std::set<PartitionId> restarted;
  for (const WatchEvent& event : step.page->events) {
    if (event.kind == WatchEvent::Kind::kRestart) restarted.insert(event.partition);
    if (event.catching_up && IsBeyond(moment, event)) return false;
  }
  return std::ranges::all_of(step.served->poll.cursors, [&](const WatchCursor& cursor) {
    if (!HasPassed(moment, cursor)) return true;
    const WatchCursor& before = CursorIn(lane.poll.cursors, cursor.partition);
    return IsAtItsIndex(before) && IsAtItsIndex(cursor) && cursor.reign == before.reign &&
           !restarted.contains(cursor.partition);
  });
}

LaneStep StepOfWhole(const Lane& lane, const LaneStep& step, const Moment* stop) {
  WatchPoll next = PollLike(lane, lane.poll.cursors);
  next.confirm = next.catch_up = false;
  for (const WatchCursor& moved : step.served->poll.cursors) {
    WatchCursor& cursor = CursorIn(next.cursors, moved.partition) = moved;
    if (stop != nullptr && HasReached(*stop, cursor)) {
      cursor.index = stop->IndexOf(cursor.partition);
    } else {
      next.catch_up = step.page->behind;
    }
  }
  const bool is_exact =
      (stop != nullptr || step.is_exact) && std::ranges::all_of(next.cursors, IsAtItsIndex);
  LaneStep whole{.page = step.page,
                 .served = MakeLane(std::move(next), WatchId{}),
                 .left_out = nullptr,
                 .is_exact = is_exact};
  const auto is_beyond = [&](const WatchEvent& event) { return IsBeyond(*stop, event); };
  if (stop != nullptr && std::ranges::any_of(step.page->events, is_beyond)) {
    WatchPage page;
    std::ranges::remove_copy_if(step.page->events, std::back_inserter(page.events), is_beyond);
    whole.page = std::make_shared<const WatchPage>(std::move(page));
  }
  return whole;
}

}  // namespace kvd::node
