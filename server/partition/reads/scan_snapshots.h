// The snapshots that a node holds between the pages of ReadPartition and ReadParts.
//
// A snapshot is identified by its partition and its applied index, because all replicas have the
// same keys at one index. Readers of one index share a snapshot. Snapshots keep overwritten data on
// disk, so their number and lifetime are bounded. A snapshot stays readable when its replica is
// replaced or deleted.
//
// Readers have no ids, so they are told apart by the key at which their next page begins. To detect
// lost data, a reader's last page fails if all its pages together held fewer keys than the
// partition's stored key count.
//
// A query for parts with a limit of 1 is a lookup, which no further page follows. It counts as no
// reader, and holds its snapshot like one whose readers have finished: briefly, and only until its
// slot is needed. The Redis port keeps the state of a long reply by repeating such a lookup.
//
// Pure. Threading: confined to one thread, which may wait for the disk.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/reads/parts_read.h"
#include "server/partition/reads/scan_read.h"
#include "server/storage/log.h"
#include "server/storage/store.h"

namespace kvd::partition {

class ScanSnapshots {
 public:
  static constexpr size_t kMaxHeld = 64;
  static constexpr Duration kMaxIdle = std::chrono::minutes(1);
  static constexpr Duration kMaxIdleFinished = std::chrono::seconds(10);
  static constexpr Duration kMaxAgeOnFullDisk = std::chrono::minutes(1);
  static constexpr Duration kMaxAge = std::chrono::hours(24);

  // `store` and `log` must outlive this.
  ScanSnapshots(const storage::Store& store, const storage::Log& log) : store_(store), log_(log) {}

  // Like ReadPage(), but reads from a held snapshot if the query asks for one.
  // Reads of one `round` other than 0 share a view of the key index, if they follow closely.
  // REQUIRES: such a query has at most one source; the reads of a round have the same sources.
  [[nodiscard]] StatusOr<ScanRead> Read(const ScanQuery& query, std::span<const ScanSource> sources,
                                        const ScanPace& pace, Instant now, uint64_t round = 0);

  void Advance(Instant now, bool disk_full = false);
  [[nodiscard]] Instant NextWakeAt() const;

  [[nodiscard]] size_t size() const { return held_.size(); }

 private:
  // The readers whose next page begins at one key.
  struct Place {
    uint32_t readers = 0;
    // How many keys these readers' earlier pages covered; nullopt if unknown.
    std::optional<storage::KeyCount> before = {};
  };

  struct Held {
    std::shared_ptr<const storage::PartitionSnapshot> snapshot;
    Instant opened;
    Instant until = {};
    std::map<uint64_t, Place> places = {};  // Readers, by hash of their next page's first key.
    PartsReader parts = {};

    // Notes that a reader has gone on from one place to another; nullopt: it has finished.
    void Move(uint64_t from, std::optional<uint64_t> to,
              const std::optional<storage::KeyCount>& found, Instant now);
    void Renew(Instant now);

    // Whether all readers have received their last page. That response may get lost, so the
    // snapshot is kept until it times out or its slot is needed.
    [[nodiscard]] bool is_finished() const { return places.empty(); }
  };

  struct Shared {
    uint64_t round = 0;
    IndexView view;
    Instant until;
  };

  [[nodiscard]] StatusOr<ScanRead> OpenAndRead(const ScanQuery& query, const ScanSource& source,
                                               const ScanPace& pace, Instant now);
  [[nodiscard]] StatusOr<ScanRead> ReadPartsFrom(Held& held, const ScanSource& source,
                                                 const ScanQuery& query, const ScanPace& pace,
                                                 Instant now);
  [[nodiscard]] StatusOr<ScanRead> ReadFrom(Held& held, const ScanSource& source,
                                            const ScanQuery& query, const ScanPace& pace,
                                            Instant now);

  // Evicts a finished snapshot if all slots are in use. Returns false if no snapshot is finished.
  [[nodiscard]] bool FreeSlot();

  const storage::Store& store_;
  const storage::Log& log_;
  std::map<std::pair<PartitionId, Index>, Held> held_;
  std::optional<Shared> shared_;
};

}  // namespace kvd::partition
