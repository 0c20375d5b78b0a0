// Reads one page of a scan from the partitions of a store. Keys that have expired by the time of
// their partition are left out.
//
// Partitions are read one after the other, each at one moment, and only up to where the page ends
// so far. A read thus holds one page and one iterator, however many partitions it has. For L keys
// that are spread over P partitions it looks at about L ln P records.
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

  // If less is applied, the replica was deleted meanwhile, and the page leaves the partition out.
  Index applied = 0;
};

// When a read ends early. It still makes `min_steps` in every partition, so that each page moves
// on. A step is a record, 16 KiB of a value, or a run of deleted keys.
struct ScanPace {
  std::function<bool()> is_late = [] { return false; };
  uint64_t min_steps = 16;                      // At least 1.
  std::function<void()> between_steps = [] {};  // Called with no lock held.
};

struct ScanRead {
  enum class Obstacle : uint8_t { kNone, kSnapshotLost, kTooManySnapshots };

  ScanPage page = {};

  // Of partitions in which the read met keys that will expire: the earliest of their ends.
  std::map<PartitionId, UnixMillis> earliest_ends = {};
  uint64_t records = 0;                 // That were looked at.
  Obstacle obstacle = Obstacle::kNone;  // Why nothing was read.

  // Of a snapshot: the keys of the page, and expired ones among them.
  storage::KeyCount stored = {};
};

// REQUIRES: the range is not empty, `sources` ascend, and a count has at most one.
[[nodiscard]] StatusOr<ScanRead> ReadPage(const storage::Store& store, const ScanQuery& query,
                                          std::span<const ScanSource> sources,
                                          const ScanPace& pace);

// The same from a snapshot of `partition`. It has no `earliest_ends`, because a snapshot cannot
// catch up with the clock. REQUIRES: query.snapshot.
[[nodiscard]] StatusOr<ScanRead> ReadPage(const storage::PartitionSnapshot& snapshot,
                                          PartitionId partition, const ScanQuery& query,
                                          const ScanPace& pace);

}  // namespace kvd::partition
