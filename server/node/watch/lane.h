// A lane is the part of a watch that one poll serves: the cursors of the partitions that are
// believed to have one owner. A watch begins with one lane for each shard of its node. An owner
// leaves out the partitions of others, which become a lane of their own, and lanes that turn out to
// have the same owner are joined.
//
// Lanes are immutable and shared. Watches with equal lanes need the same events, so one poll serves
// them all.
//
// Pure values.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/clock.h"
#include "server/node/core/watch.h"
#include "server/node/watch/moment.h"

namespace kvd::node {

struct Lane {
  WatchPoll poll;  // Without `max_bytes`.

  // A poll that confirms must begin after its watch, and is not shared. Otherwise 0.
  WatchId only_for;
  std::string cursors;  // `poll.cursors`, encoded.
  std::string reigns;   // Their reigns, encoded.
  std::string name;     // Equal for equal lanes.

  // Whether the lane has caught up, and its poll waits for events.
  [[nodiscard]] bool follows() const { return !poll.confirm && !poll.catch_up; }
};
using LanePtr = std::shared_ptr<const Lane>;

// What a page makes of a lane.
struct LaneStep {
  std::shared_ptr<const WatchPage> page;  // Without cursors.
  uint64_t bytes = 0;                     // Of the page's events.
  LanePtr served;
  LanePtr left_out;  // Null if the owner served all partitions.
  bool has_moved = false;

  // The watcher knows each partition of `served` as of its cursor's index, and is not in the middle
  // of catching up from the disk.
  bool is_exact = false;
};

// Divides the cursors of a watch that begins among `shards` shards. `confirm` may be false if the
// watcher already has every write that was acknowledged before it began.
[[nodiscard]] std::vector<LanePtr> FirstLanes(WatchId watch, const WatchRequest& request,
                                              std::vector<WatchCursor> cursors, uint32_t shards,
                                              bool confirm);

// REQUIRES: IsPageOf(lane.poll, page).
[[nodiscard]] LaneStep StepOf(const Lane& lane, WatchPage page);

// REQUIRES: both follow, and are of one watch and one shard.
[[nodiscard]] LanePtr Join(const Lane& one, const Lane& other);

// Whether the watcher knows the partition exactly as it was at `moment`, or at a later index.
[[nodiscard]] bool HasReached(const Moment& moment, const WatchCursor& cursor);

// Whether the watcher has been told of a state of the partition after `moment`.
[[nodiscard]] bool HasPassed(const Moment& moment, const WatchCursor& cursor);

// The part of `lane` that is behind `moment`, with a poll that does not wait; null if there is
// none.
[[nodiscard]] LanePtr Toward(const Moment& moment, const Lane& lane);

// Whether the events of `step` up to `moment` give the state of that moment. `step` is of `lane`
// Toward() it.
[[nodiscard]] bool CanStopAt(const Moment& moment, const Lane& lane, const LaneStep& step);

// What such a step makes of the whole lane, without all that lies beyond `stop`, unless that is
// null.
[[nodiscard]] LaneStep StepOfWhole(const Lane& lane, const LaneStep& step, const Moment* stop);

}  // namespace kvd::node
