// Reads events from the disk, for watchers that need the state or are too far behind for memory.
//
// The log names the keys that may have changed, and a snapshot of the partition says what they are
// now. A key is reported at the entry that gave it its present version or removed it (removals.h),
// so that the events are a part of the true history, in its order. A watcher that reads the state
// is first told what has changed among the keys that it knows, and then gets the next keys from the
// same snapshot. Neither the snapshot nor old entries are needed beyond one call, so the slowest
// reader arrives.
//
// Pure. Threading: any thread that may wait for the disk.
#pragma once

#include <cstdint>
#include <vector>

#include "common/status.h"
#include "server/partition/reads/scan_read.h"
#include "server/partition/watch.h"
#include "server/storage/log.h"
#include "server/storage/store.h"

namespace kvd::partition {

// Returns the events behind `cursors`, and all cursors, moved and in no order. Cursors are served
// in the given order, except that those that read keys come last. The page ends once it has
// `max_bytes`, or `pace` is late. A partition is read in its state in `kept`, or else in its newest
// one. A cursor stays if that state is older than its newest().
// REQUIRES: no cursor is in Phase::kNow.
[[nodiscard]] StatusOr<WatchPage> ReadEvents(const storage::Store& store, const storage::Log& log,
                                             const WatchQuery& query,
                                             std::vector<WatchCursor> cursors, uint64_t max_bytes,
                                             const ScanPace& pace, const KeptStates& kept = {});

}  // namespace kvd::partition
