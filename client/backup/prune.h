// Removes old backups and the values that only they need. It changes nothing unless the backups
// that stay are intact. A piece is removed only after no durable manifest refers to it, so a crash
// at any point leaves complete backups.
//
// Threading: confined to one thread.
#pragma once

#include <chrono>
#include <cstdint>

#include "client/backup/folder.h"
#include "client/backup/read.h"
#include "common/status.h"

namespace kvd::backup {

// Which backups of each series to keep, in addition to the pinned ones.
struct Retention {
  uint64_t count = 1;  // Keep this many latest backups.

  // Also keep backups that began at most this long before the latest backup, or before `now` if
  // that is earlier. Counting from the latest backup keeps old ones when no new ones are made.
  // Taking the earlier of the two times guards against one clock that is ahead.
  std::chrono::milliseconds within{};
  UnixMillis now = 0;

  // Also keep the latest backup of so many hours, days and weeks. Only those with a backup count.
  // Days are in UTC, and weeks begin on Monday.
  uint64_t hourly = 0;
  uint64_t daily = 0;
  uint64_t weekly = 0;
};

struct Pruned {
  uint64_t kept = 0;
  uint64_t pinned = 0;  // How many of the `kept` backups are pinned.
  uint64_t removed = 0;
  uint64_t rewritten_pieces = 0;
  uint64_t freed_bytes = 0;
};

// REQUIRES: keep.count > 0; the folder is open for kPrune.
[[nodiscard]] StatusOr<Pruned> Prune(Folder& folder, const Retention& keep,
                                     const Progress& progress);

}  // namespace kvd::backup
