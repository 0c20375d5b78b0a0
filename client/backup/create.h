// Adds a backup to a folder. It has every write that was acknowledged before this run. An unchanged
// value is not stored again if the folder has a copy, from the latest backup of the same cluster
// and prefix or from an interrupted run.
//
// Threading: Create() uses each stream's source on a thread of its own.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "client/backup/copy.h"
#include "client/backup/folder.h"
#include "client/backup/format.h"
#include "client/backup/key_loss.h"
#include "common/status.h"

namespace kvd::backup {

enum class Cadence : uint8_t {
  kOrdinary,  // Lists all keys anew, and checks every piece that it reuses.
  // Does so once a day for each partition. Otherwise it skips those that have not changed. Stores
  // key lists as differences.
  kFrequent,
};

struct Created {
  Backup backup{};
  uint32_t resumed_partitions = 0;  // Partitions whose values an interrupted run had stored.
  uint32_t reread_partitions = 0;   // Partitions whose earlier copy could not be used.
  Status damage{};                  // The error of the first unusable file; OK: none.
  uint32_t skipped_partitions = 0;
  // The backups of whose keys this one has lost half, the fullest first. They are pinned.
  std::vector<KeyCount> before_loss{};
};

// Partitions that are read one after the other, beside those of other streams.
struct ReadStream {
  Source& source;
  std::vector<uint32_t> partitions;
};

// Makes a backup; `head` is its manifest, still without partitions. Succeeds only if every file of
// the backup is durable and still exists at the end. `cluster_time` is the cluster's time at the
// start. REQUIRES: the folder is open for kCreate; each partition is in exactly one stream.
[[nodiscard]] StatusOr<Created> Create(Folder& folder, std::span<const ReadStream> streams,
                                       const Manifest& head, const PieceSizes& sizes = {},
                                       Cadence cadence = Cadence::kOrdinary,
                                       std::optional<UnixMillis> cluster_time = {});

}  // namespace kvd::backup
