// The snapshots that a node holds between the pages of ReadPartition.
//
// A snapshot is named by its partition and its applied index, because all replicas show the same
// keys at one index. Readers of one index share it. It keeps overwritten data on the disk, so the
// number of snapshots and their lifetime are bounded. It stays readable when its replica is
// replaced or deleted.
//
// Readers have no names. They are told apart by the key at which their next page begins. The last
// page of a reader fails if its pages together have fewer keys than the partition has counted.
//
// Pure. Threading: confined to one thread, which may wait for the disk.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <span>
#include <utility>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/scan_read.h"
#include "server/storage/store.h"

namespace kvd::partition {

class ScanSnapshots {
 public:
  static constexpr size_t kMaxHeld = 64;
  static constexpr Duration kMaxIdle = std::chrono::minutes(1);
  static constexpr Duration kMaxIdleFinished = std::chrono::seconds(10);
  static constexpr Duration kMaxAgeOnFullDisk = std::chrono::minutes(1);
  static constexpr Duration kMaxAge = std::chrono::hours(24);

  // `store` must outlive this.
  explicit ScanSnapshots(const storage::Store& store) : store_(store) {}

  // As ReadPage(), and from a snapshot if the query asks for one.
  // REQUIRES: such a query has at most one source.
  [[nodiscard]] StatusOr<ScanRead> Read(const ScanQuery& query, std::span<const ScanSource> sources,
                                        const ScanPace& pace, Instant now);

  // Releases the snapshots whose time is over.
  void Advance(Instant now, bool disk_full = false);
  [[nodiscard]] Instant NextWakeAt() const;

  [[nodiscard]] size_t size() const { return held_.size(); }

 private:
  // The readers whose next page begins at one key.
  struct Place {
    uint32_t readers = 0;
    std::optional<storage::KeyCount> before = {};  // All keys below it; nullopt: not known.
  };

  struct Held {
    std::unique_ptr<storage::PartitionSnapshot> snapshot;
    Instant opened;
    Instant until = {};
    std::map<uint64_t, Place> places = {};  // By the hash of the key.

    // Its readers have had their last pages. Such an answer may get lost, so the snapshot stays
    // unless its room is needed.
    [[nodiscard]] bool is_finished() const { return places.empty(); }
  };

  [[nodiscard]] StatusOr<ScanRead> OpenAndRead(const ScanQuery& query, const ScanSource& source,
                                               const ScanPace& pace, Instant now);
  [[nodiscard]] static StatusOr<ScanRead> ReadFrom(Held& held, PartitionId partition,
                                                   const ScanQuery& query, const ScanPace& pace,
                                                   Instant now);

  // False: all places are taken by unfinished reads.
  [[nodiscard]] bool MakeRoom();

  const storage::Store& store_;
  std::map<std::pair<PartitionId, Index>, Held> held_;
};

}  // namespace kvd::partition
