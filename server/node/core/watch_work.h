// The messages and jobs by which a node's components, its shards and its driver serve watches.
//
// Pure values.
#pragma once

#include <cstdint>
#include <vector>

#include "common/clock.h"
#include "server/node/core/operation.h"
#include "server/node/core/request_table.h"

namespace kvd::node {

// A poll that the first shard has another shard route, and what became of it.
struct PollOrder {
  uint64_t number = 0;
  WatchPoll poll;
};
struct PollResult {
  uint64_t number = 0;
  Result result;
};

// The driver runs partition::ReadEvents(), then calls OnEventsRead().
struct EventsJob {
  Ticket ticket;
  WatchQuery query;
  std::vector<WatchCursor> cursors;
  uint64_t max_bytes = 0;
  Instant deadline;
};

}  // namespace kvd::node
