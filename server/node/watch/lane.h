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
};

// Divides the cursors of a watch that begins among `shards` shards.
[[nodiscard]] std::vector<LanePtr> FirstLanes(WatchId watch, const WatchRequest& request,
                                              std::vector<WatchCursor> cursors, uint32_t shards);

// REQUIRES: IsPageOf(lane.poll, page).
[[nodiscard]] LaneStep StepOf(const Lane& lane, WatchPage page);

// REQUIRES: both follow, and are of one watch and one shard.
[[nodiscard]] LanePtr Join(const Lane& one, const Lane& other);

}  // namespace kvd::node
