// What each mutation does to the keys of a partition: conditions, values, expiry times.
//
// Pure but for reading the store. Threading: confined to the thread that applies.
#pragma once

#include "common/status.h"
#include "common/types.h"
#include "server/partition/key_space.h"
#include "server/partition/operation.h"
#include "server/partition/outcome.h"

namespace kvd::partition {

// Executes `mutation`, from the log entry at `index`, on `keys`. Moves the written keys and values
// out of `mutation`; if a condition fails, `mutation` keeps its keys.
[[nodiscard]] StatusOr<Decision> Mutate(Mutation& mutation, Index index, KeySpace& keys);

}  // namespace kvd::partition
