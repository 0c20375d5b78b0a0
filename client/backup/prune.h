// Removes old backups and the values that only they need. It changes nothing unless the backups
// that stay are intact. A piece is removed only after no durable manifest leads to it, so a crash
// at any point leaves whole backups.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>

#include "client/backup/folder.h"
#include "client/backup/read.h"
#include "common/status.h"

namespace kvd::backup {

struct Pruned {
  uint64_t kept = 0;
  uint64_t removed = 0;
  uint64_t rewritten_pieces = 0;
  uint64_t freed_bytes = 0;
};

// Keeps the latest `keep` backups of every series.
// REQUIRES: keep > 0; the folder is open for kPrune.
[[nodiscard]] StatusOr<Pruned> Prune(Folder& folder, uint64_t keep, const Progress& progress);

}  // namespace kvd::backup
