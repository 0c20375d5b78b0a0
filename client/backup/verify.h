// Checks the files of a backup folder, and continues past damaged ones. The latest backup is read
// in full, as in a restore. For older backups, pieces of values and whole partitions that were
// already read are skipped.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/backup/folder.h"
#include "client/backup/read.h"
#include "common/status.h"

namespace kvd::backup {

struct Fault {
  Status status{};
  std::vector<std::string> backups{};  // The names of the backups that need the file.
};

struct Verified {
  uint64_t backups = 0;
  uint64_t keys = 0;  // The number of keys, summed over all checked backups.
  uint64_t files = 0;
  uint64_t bytes = 0;                     // The total size of the files.
  std::map<std::string, Fault> faults{};  // The files that failed the check, by path.
};

// Checks the files that these backups need. `ids` has the latest backup first.
[[nodiscard]] StatusOr<Verified> VerifyBackups(const Folder& folder,
                                               const std::vector<ManifestId>& ids,
                                               const Progress& progress);

[[nodiscard]] StatusOr<Verified> VerifyFolder(const Folder& folder, const Progress& progress);

}  // namespace kvd::backup
