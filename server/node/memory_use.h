// What a shard takes of the limits that hold for its node as a whole. The driver tells each shard
// the sum of the others, so that one busy shard can use all that the others leave.
//
// Pure. Threading: a value.
#pragma once

#include <cstdint>

namespace kvd::node {

struct MemoryUse {
  uint64_t request_bytes = 0;         // Of the requests in flight.
  uint64_t recorded_event_bytes = 0;  // Of all changes ever recorded for watchers. It only grows.
  uint64_t unapplied_bytes = 0;       // Of the committed entries that wait for the applier.
};

}  // namespace kvd::node
