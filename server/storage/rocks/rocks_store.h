// The data on disk: a RocksDB database of its own, without a write-ahead log, because the log
// rebuilds what a crash takes. Values and applied records share one column family, so that every
// flush is a consistent cut.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/compression.h"
#include "common/status.h"
#include "server/storage/rocks/figures.h"
#include "server/storage/sizing.h"
#include "server/storage/store.h"

namespace kvd::storage {

struct RocksStoreOptions {
  // Refuse to begin an empty store.
  bool must_exist = false;

  // Its buffer bounds what is replayed after a crash: the store flushes by itself when it is full.
  Sizing sizing = {};

  // Of the disk, until SetRoom() says more; nullopt: any number.
  std::optional<uint64_t> free_bytes = {};

  Compression compression = Compression::kLz4;

  uint64_t block_cache_bytes = uint64_t{64} << 20U;

  // Told once, from any thread, of the error after which every call fails: stop the process.
  std::function<void(const Status&)> on_fatal;
};

class StoreOnDisk : public Store {
 public:
  // Thread-safe; waits for no disk.
  [[nodiscard]] virtual RocksFigures figures() const = 0;

  // The first damaged block that a read or a merge has met; OK until then. After such a merge
  // there is no further one.
  [[nodiscard]] virtual Status damage() const = 0;

  // The disk has so much free: files are merged only if that leaves enough for new ones.
  virtual void SetRoom(uint64_t free_bytes) = 0;

  // Of disk_bytes(), what is gone when the merges underway are done.
  [[nodiscard]] virtual uint64_t passing_bytes() const = 0;
};

// Opens the store in the folder `path`, creating it (its parent must exist). Destroying it flushes.
// Errors: DATA_LOSS for damage, naming the file; FAILED_PRECONDITION if a newer kvd wrote it;
// INTERNAL, RESOURCE_EXHAUSTED, PERMISSION_DENIED as the operating system says.
[[nodiscard]] StatusOr<std::unique_ptr<StoreOnDisk>> OpenRocksStore(
    const std::string& path, const RocksStoreOptions& options);

}  // namespace kvd::storage
