// Adds a backup to a folder. Every run lists all keys anew, so its backup has every write that was
// acknowledged before this run. It reuses the values of the series' latest backup and of an
// interrupted run, after it has checked their pieces.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>

#include "client/backup/copy.h"
#include "client/backup/folder.h"
#include "client/backup/format.h"
#include "common/status.h"

namespace kvd::backup {

struct Created {
  Backup backup{};
  uint32_t resumed_partitions = 0;  // Partitions whose values an interrupted run had stored.
  uint32_t reread_partitions = 0;   // Partitions whose earlier copy could not be used.
  Status damage{};                  // The error of the first unusable file; OK: none.
};

// `head` is the manifest without partitions. Succeeds only if every file of the backup is durable,
// and is still there at the end. REQUIRES: the folder is open for kCreate.
[[nodiscard]] StatusOr<Created> Create(Folder& folder, Source& source, const Manifest& head,
                                       const PieceSizes& sizes = {});

}  // namespace kvd::backup
