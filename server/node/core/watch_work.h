// The job by which a node's driver serves watches.
//
// Pure values.
#pragma once

#include <cstdint>
#include <vector>

#include "common/clock.h"
#include "server/node/core/operation.h"
#include "server/node/core/request_table.h"

namespace kvd::node {

// The driver runs partition::ReadEvents(), then calls OnEventsRead().
struct EventsJob {
  Ticket ticket;
  WatchQuery query;
  std::vector<WatchCursor> cursors;
  uint64_t max_bytes = 0;
  Instant deadline;
  partition::KeptStates kept = {};
};

}  // namespace kvd::node
