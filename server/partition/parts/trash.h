// Deletes the parts in a replica's trash, a few at a time. A deletion of their range would be one
// write, but RocksDB's reads slow down with each such deletion that is not merged yet.
//
// Pure but for reading the store. Threading: a copy of the arguments may be used by any thread.
#pragma once

#include "common/status.h"
#include "common/types.h"
#include "server/partition/parts/ledger.h"
#include "server/storage/store.h"

namespace kvd::partition {

struct TrashStep {
  TrashList left;
  storage::PartsSize freed = {};
  storage::StoreBatch deletions = {};
};

// Finds what to delete next, in about a millisecond.
[[nodiscard]] StatusOr<TrashStep> NextTrashStep(const storage::Store& store, PartitionId partition,
                                                storage::Generation generation, TrashList trash);

}  // namespace kvd::partition
