// Removes old backups and the values that only they need. It changes nothing unless the backups
// that stay are intact. A piece is removed only after no durable manifest leads to it, so a crash
// at any point leaves whole backups.
//
// Threading: confined to one thread.
#pragma once

#include <chrono>
#include <cstdint>

#include "client/backup/folder.h"
#include "client/backup/read.h"
#include "common/status.h"

namespace kvd::backup {

// What stays of each series, beside the backups that are pinned.
struct Retention {
  uint64_t count = 1;  // The latest ones.

  // Those that began at most so long before the latest one, or before `now` if that is earlier. So
  // backups that have stopped do not age, and one wrong clock removes none.
  std::chrono::milliseconds within{};
  UnixMillis now = 0;
};

struct Pruned {
  uint64_t kept = 0;
  uint64_t pinned = 0;  // Among those kept.
  uint64_t removed = 0;
  uint64_t rewritten_pieces = 0;
  uint64_t freed_bytes = 0;
};

// REQUIRES: keep.count > 0; the folder is open for kPrune.
[[nodiscard]] StatusOr<Pruned> Prune(Folder& folder, const Retention& keep,
                                     const Progress& progress);

}  // namespace kvd::backup
