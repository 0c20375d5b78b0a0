// Reads one page of a scan from the partitions of a store. A key is left out if it has expired
// according to its partition's time, which is the latest timestamp applied from the log, unless
// a transaction has locked it. Messages (common/reserved_keys.h) are always left out.
//
// A page takes its keys from the key index, and looks up their values, unless too many of these are
// not cached. Such pages, and partitions with locks or without an index, are merged from a snapshot
// of each partition. Each gives a little more than its share of the page. Then the partition that
// is furthest behind reads on, twice as far each time, until all have reached the end of the page.
// For L keys that are spread over P partitions that takes about P seeks and 1.3 L records.
//
// Pure. Threading: any thread that may wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/reads/read_bound.h"
#include "server/partition/reads/scan_page.h"
#include "server/storage/index_reader.h"
#include "server/storage/store.h"

namespace kvd::partition {

struct ScanSource {
  PartitionId partition;

  // The index that the replica had applied when the read was requested. If the store shows a lower
  // one, the replica has been deleted since, and the partition is skipped.
  Index applied = 0;

  // Whether the read fails with Obstacle::kLocked, if a transaction may change a key of the page.
  bool heeds_locks = false;

  // The state to read, if the query names a cut or a snapshot of ranges.
  std::shared_ptr<const storage::PartitionSnapshot> cut = {};

  // Nothing is read, but the partition's state is opened. All sources of a read agree in this.
  bool opens = false;

  // If all sources have a bound, the read sets ScanPage::is_atomic. REQUIRES: `heeds_locks`.
  std::optional<ReadBound> bound = {};

  // If there are any, only these keys are read from `cut`; see key_lookup.h.
  std::vector<std::string> keys = {};
};

// Lets a read end its page early once is_late() returns true. So that each page makes progress, the
// read still takes `min_steps` steps in every partition. A step is one record, 16 KiB of a value,
// or one run of deleted keys.
struct ScanPace {
  std::function<bool()> is_late = [] { return false; };
  uint64_t min_steps = 16;                      // At least 1.
  std::function<void()> between_steps = [] {};  // Called with no lock held.
};

struct ScanRead {
  enum class Obstacle : uint8_t { kNone, kSnapshotLost, kTooManySnapshots, kLocked };

  ScanPage page = {};

  // For each partition, the earliest expiry time among the unexpired keys that were read.
  std::map<PartitionId, UnixMillis> earliest_expiries = {};
  uint64_t records = 0;
  Obstacle obstacle = Obstacle::kNone;

  // Only for a snapshot scan: the stored keys in the page's range, including expired keys.
  storage::KeyCount stored = {};

  // Only with ScanSource::opens: the state of each of the page's partitions.
  std::vector<std::shared_ptr<const storage::PartitionSnapshot>> states = {};
};

// Seeking in a partition costs as much as looking up so many values that are not cached.
inline constexpr uint64_t kLookupsPerSeek = 3;

// The key index at one moment, and the sources that can be read through it.
struct IndexView {
  struct Partition {
    PartitionId id;
    storage::Generation generation = 0;
    UnixMillis time = 0;
    std::optional<ReadBound> bound = {};
  };

  [[nodiscard]] static StatusOr<IndexView> Open(const storage::Store& store, const ScanQuery& query,
                                                std::span<const ScanSource> sources);

  // The partition that the entry belongs to; nullptr if that or its generation is not in the view.
  [[nodiscard]] const Partition* Find(const storage::IndexEntry& entry) const;

  [[nodiscard]] bool ServesOtherQueries() const { return !reader || !reader->IsBoundToWindow(); }

  std::unique_ptr<storage::IndexReader> reader = {};  // Null if there is only one source.
  std::vector<Partition> partitions = {};             // Ascending.
  storage::DataSize size = {};                        // Of all of them.
  bool is_slow = false;                               // The store waits for its disk.
};

// Like the next function, with a view that was opened for `sources` after they were chosen.
[[nodiscard]] StatusOr<ScanRead> ReadPage(const storage::Store& store, const IndexView& view,
                                          const ScanQuery& query,
                                          std::span<const ScanSource> sources,
                                          const ScanPace& pace);

// A count of several sources may list its keys instead; see count_read.h.
// REQUIRES: the range is not empty; `sources` is ascending; a count of a snapshot has one source.
[[nodiscard]] StatusOr<ScanRead> ReadPage(const storage::Store& store, const ScanQuery& query,
                                          std::span<const ScanSource> sources,
                                          const ScanPace& pace);

// Reads a page from a snapshot of the source. `earliest_expiries` stays empty, because the time of
// a snapshot never advances. Locks are heeded in the whole range. REQUIRES: !query.lists_keys().
[[nodiscard]] StatusOr<ScanRead> ReadPage(const storage::PartitionSnapshot& snapshot,
                                          const ScanSource& source, const ScanQuery& query,
                                          const ScanPace& pace);

}  // namespace kvd::partition
