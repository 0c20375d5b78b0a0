// The Store on disk: a RocksDB database without a write-ahead log, because the Raft log restores
// what a crash loses. Values, applied records and the key index share one column family, so that
// every flush leaves a consistent state.
//
// The puts of a bulk batch count as written only with the next ordinary batch of their partition.
// Until then reads and flushes may miss them (bulk_loader.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/clock.h"
#include "common/compression.h"
#include "common/status.h"
#include "server/storage/index_reader.h"
#include "server/storage/rocks/figures.h"
#include "server/storage/sizing.h"
#include "server/storage/store.h"

namespace kvd::storage {

struct RocksStoreOptions {
  // If true, opening fails when there is no store, instead of creating an empty one.
  bool must_exist = false;

  // Memtable and file sizes. A full memtable is flushed, which bounds the log replay after a crash.
  Sizing sizing = {};

  // Free disk space, assumed until SetFreeSpace() is called; nullopt means unlimited.
  std::optional<uint64_t> free_bytes = {};

  Compression compression = Compression::kLz4;

  uint64_t block_cache_bytes = uint64_t{64} << 20U;

  uint32_t cpus = 1;  // Those that the process may use. More of them run more compactions.

  // How long the entries of a dropped partition stay in the key index, at least.
  Duration purge_after = std::chrono::seconds(30);

  // Each file's checksums are verified once in this time; zero: never.
  Duration scrub_every{};

  // Verifies the files outside the database that the node needs for its next start. It runs with
  // each check of the MANIFEST, on any thread. Errors other than UNAVAILABLE and CANCELLED are
  // damage().
  std::function<Status(const IsCancelled&)> verify_other_files = {};

  // Opens the store also if some of its files cannot be opened, and merges none.
  bool for_salvage = false;

  // Called once, on any thread, with the error that made the store unusable. Must stop the process.
  std::function<void(const Status&)> on_fatal;
};

class StoreOnDisk : public Store {
 public:
  // Thread-safe. Never blocks on the disk.
  [[nodiscard]] virtual RocksFigures figures() const = 0;

  // The first corruption that a read, a compaction or the scrubber found, or OK. Once a compaction
  // has found corruption, no further compactions run.
  [[nodiscard]] virtual Status damage() const = 0;

  // Whether this run or an earlier one has found corruption. That of an earlier run counts until
  // the scrubber has found all files sound.
  [[nodiscard]] virtual bool was_damaged() const = 0;

  // Visits the names of keys in all readable blocks, of the data and of the key index, older files
  // first. Only Get() says whether such a key exists. Returns whether all of the index was
  // readable.
  using NameVisitor = std::function<Status(const IndexEntry&)>;
  [[nodiscard]] virtual StatusOr<bool> VisitNames(const NameVisitor& visit) const = 0;

  // Reports the free disk space. A compaction runs only if it leaves enough space for flushes.
  virtual void SetFreeSpace(uint64_t free_bytes) = 0;

  // The part of disk_bytes() that is freed when the running compactions finish.
  [[nodiscard]] virtual uint64_t passing_bytes() const = 0;

  // The size of the files that the largest compaction would read now.
  [[nodiscard]] virtual uint64_t unmerged_bytes() const = 0;

  // The `block_cache_bytes` with which the filters and indexes of all files stay in memory. It
  // looks at each file's entry in memory, so call it rarely.
  [[nodiscard]] virtual uint64_t BlockCacheNeeded() const = 0;
};

// Opens the store in the folder `path`, creating it (its parent must exist). Destroying it flushes.
// Errors: DATA_LOSS for damage, naming the file; FAILED_PRECONDITION if a newer kvd wrote it;
// INTERNAL, RESOURCE_EXHAUSTED, PERMISSION_DENIED as the operating system says.
[[nodiscard]] StatusOr<std::unique_ptr<StoreOnDisk>> OpenRocksStore(
    const std::string& path, const RocksStoreOptions& options);

}  // namespace kvd::storage
