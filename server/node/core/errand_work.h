// The messages by which a shard has another one route an errand.
//
// Pure values.
#pragma once

#include <cstdint>

#include "common/clock.h"
#include "server/node/core/operation.h"
#include "server/node/core/request_table.h"

namespace kvd::node {

struct ErrandOrder {
  ErrandOrigin origin;
  Errand errand;
  Instant deadline;
};

struct ErrandResult {
  uint64_t number = 0;
  Result result;
};

}  // namespace kvd::node
