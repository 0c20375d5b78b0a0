// Removes old backups and the values that only they need. It changes nothing unless the backups
// that stay are intact, and all files could be read. A piece is removed only after no durable
// manifest refers to it, so a crash at any point leaves complete backups.
//
// Threading: confined to one thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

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

  // What the user may have meant by `within`. It keeps only backups of a day or older, and none
  // if a daily prune by `within` explains the folder.
  std::chrono::milliseconds perhaps_within{};
};

struct Pruned {
  uint64_t kept = 0;
  uint64_t pinned = 0;  // How many of the `kept` backups are pinned.
  uint64_t removed = 0;
  uint64_t rewritten_pieces = 0;
  uint64_t freed_bytes = 0;
  std::vector<std::string> removed_names{};  // The latest first.
  bool doubts_clock = false;                 // Ages count from before the latest backup's time.
};

// `approves` sees the plan before the first change. If it refuses, the plan is the result.
// REQUIRES: keep.count > 0; the folder is open for kPrune, unless `approves` returns false.
[[nodiscard]] StatusOr<Pruned> Prune(Folder& folder, const Retention& keep,
                                     const Progress& progress,
                                     const std::function<bool(const Pruned&)>& approves = {});

}  // namespace kvd::backup
