// Adds a backup to a folder. It has every write that was acknowledged before this run. An unchanged
// value is not stored again if the folder has a copy, from the latest backup of the same cluster
// and prefix or from an interrupted run.
//
// Each stream takes its partitions through steps 1 to 3:
// 1. Check the base: the partition's copy in the checkpoint, or else in the latest backup.
// 2. Read a snapshot. The owner sends only a hash of each value that is older than the base. If a
//    hash differs, the partition is read again without a base. After a lost cut, the backup takes a
//    new one and begins again, on what it has stored.
// 3. Write the pieces, and a checkpoint at most once a second.
// 4. Write the manifest, and remove it again if one of its pieces is gone.
//
// A frequent backup skips a partition whose stamp in the cut is that of its base. When one of its
// key lists names 32 pieces, the values of the smaller half move into a new one, up to 4 MiB.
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
