// The values of watches: what a client asks for and is sent, and the polls by which its node gets
// events from the owners. server/node/README.md explains how they are served.
//
// Pure values.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/refusal.h"
#include "common/types.h"
#include "common/uuid.h"
#include "server/partition/watch.h"
#include "server/topology/topology.h"

namespace kvd::node {

using partition::WatchCursor;
using partition::WatchEvent;
using partition::WatchPage;
using partition::WatchQuery;

// Identifies a client's watch. The caller of Node::OnWatch() chooses the value, and never reuses
// it.
using WatchId = Id<struct WatchIdTag, uint64_t>;

// The watches of the Redis port have the ids from this one on, and a limit of their own.
inline constexpr WatchId kFirstPortWatch{uint64_t{1} << 63U};

// As kvd.v1.WatchRequest, with defaults applied.
struct WatchRequest {
  WatchQuery query;
  bool from_now = false;
  std::string resume = {};
  Duration progress = std::chrono::minutes(1);
  bool strict = false;
  bool accepts_parts = false;
  bool atomic = false;
  Duration interval = {};
  bool snapshot_for_parts = false;
};

// What a watcher is sent next. The node sends no further update until Node::OnWatchSent(), except
// for the one that ends the watch.
struct WatchUpdate {
  WatchId id;
  std::vector<std::shared_ptr<const WatchPage>> pages = {};  // Only their events count.
  std::string token = {};
  bool caught_up = false;
  UnixMillis as_of = 0;
  Uuid cluster_id = {};
  bool strict = false;
  bool atomic = false;

  // Only if it is atomic. `times` is as kvd.v1.WatchResponse.times_ms. With `more` the update is
  // only the beginning of one: it has events, but no token, and the next update continues it.
  std::vector<std::pair<PartitionId, UnixMillis>> times = {};
  bool more = false;
  std::string snapshot = {};  // As in kvd.v1.WatchResponse.

  std::optional<Refusal> end = {};  // If set, the watch is over, and the other fields are empty.
};

// A node's request for the events behind `cursors`. It goes to the owner of the first partition,
// which also serves the others that it owns. The page has the cursors of those that it served.
struct WatchPoll {
  WatchQuery query;
  std::vector<WatchCursor> cursors;  // In order of partition; not empty.
  uint32_t max_bytes = 0;

  // Unless the page is `behind`, it has every write that was acknowledged before the poll.
  bool confirm = false;

  // True: the owner may read from its disk, and the last log entry may exceed `max_bytes`.
  bool catch_up = false;
  Duration wait = {};  // How long the owner waits for an event, if it has none.

  // A cursor of another history is refused with HISTORY_LOST. Otherwise it restarts.
  bool strict = false;

  // An owner that has to read from its disk reads its state of this snapshot, if it has one.
  std::optional<uint64_t> snapshot = {};

  friend bool operator==(const WatchPoll&, const WatchPoll&) = default;
};

inline constexpr uint32_t kMaxPollBytes = 256U << 10U;

// Returns why no node of `cluster` would have made this poll, or nullopt.
[[nodiscard]] std::optional<Refusal> RefusePoll(const WatchPoll& poll,
                                                const topology::Topology& cluster);

// Whether a watch of `query` can be at `cursor`.
[[nodiscard]] bool IsCursorOf(const WatchQuery& query, const WatchCursor& cursor);

[[nodiscard]] bool IsPageOf(const WatchPoll& poll, const WatchPage& page);

}  // namespace kvd::node
