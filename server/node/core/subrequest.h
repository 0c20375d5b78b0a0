// The messages by which a shard has a request of its own routed, by itself or by another shard.
//
// Pure values.
#pragma once

#include <cstdint>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/operation.h"
#include "server/node/core/request_table.h"

namespace kvd::node {

struct Subrequest {
  LocalOrigin origin;
  PartitionId partition;
  Operation operation;
  Instant deadline;
};

struct SubrequestResult {
  uint64_t number = 0;  // The LocalOrigin::number of the subrequest.
  Result result;
};

}  // namespace kvd::node
