// Reads one page of a scan from the partitions of a store. Keys that have expired by the time of
// their partition are left out.
//
// Partitions are read one after the other, each from its own snapshot, and only up to the current
// end of the page. A read thus holds one page and one iterator, however many partitions it covers.
// For L keys that are spread over P partitions it visits about L ln P records.
//
// Pure. Threading: any thread that may wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/scan_page.h"
#include "server/storage/store.h"

namespace kvd::partition {

struct ScanSource {
  PartitionId partition;

  // The applied index expected. If the store's is lower, the replica was deleted and is skipped.
  Index applied = 0;
};

// Lets a read end early. It still makes `min_steps` steps in every partition, so that each page
// makes progress. A step is a record, 16 KiB of a value, or a run of deleted keys.
struct ScanPace {
  std::function<bool()> is_late = [] { return false; };
  uint64_t min_steps = 16;                      // At least 1.
  std::function<void()> between_steps = [] {};  // Called with no lock held.
};

struct ScanRead {
  enum class Obstacle : uint8_t { kNone, kSnapshotLost, kTooManySnapshots };

  ScanPage page = {};

  // For each partition, the earliest expiry time among the unexpired keys that were read.
  std::map<PartitionId, UnixMillis> earliest_expiries = {};
  uint64_t records = 0;                 // The number of records visited.
  Obstacle obstacle = Obstacle::kNone;  // What prevented the read; kNone if nothing did.

  // Only for a snapshot scan: the stored keys in the page's range, including expired keys.
  storage::KeyCount stored = {};
};

// REQUIRES: the range is not empty; `sources` is ascending, with at most one element for kCount.
[[nodiscard]] StatusOr<ScanRead> ReadPage(const storage::Store& store, const ScanQuery& query,
                                          std::span<const ScanSource> sources,
                                          const ScanPace& pace);

// Reads a page from a snapshot of `partition`. `earliest_expiries` stays empty, because the time of
// a snapshot never advances. REQUIRES: query.snapshot is set.
[[nodiscard]] StatusOr<ScanRead> ReadPage(const storage::PartitionSnapshot& snapshot,
                                          PartitionId partition, const ScanQuery& query,
                                          const ScanPace& pace);

}  // namespace kvd::partition
