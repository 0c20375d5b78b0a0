// Orders backups by the Raft log indexes in their manifests. The numbers in their names are
// unreliable, because backups of two folders may be copied into one. Clocks are unreliable too.
//
// This order is wrong in one case: a cluster that was started from old copies of its data
// directories reuses log indexes. Its new backups then sort as older than they are.
//
// Threading: confined to one thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/backup/folder.h"
#include "common/status.h"

namespace kvd::backup {

// Sorts by number, and then within each series by Manifest::progress(). A manifest that cannot be
// read keeps its place, and the first such error is returned.
[[nodiscard]] Status SortBackups(const Folder& folder, std::vector<ManifestId>& ids);

// Returns whether `other` has both a higher number and a later start time than `latest`. If so, it
// may be the newer backup even though its log indexes are lower.
[[nodiscard]] bool MayBeLater(const Backup& other, const Backup& latest);

// Returns the named backup, or else the latest. Without a name it fails if the folder has several
// series, or if it is unclear which backup is the latest.
[[nodiscard]] StatusOr<Backup> ChooseBackup(const Folder& folder,
                                            const std::optional<std::string>& name);

// As ChooseBackup() without a name, among the backups that ended before `time`. One that only began
// before it may have later writes.
[[nodiscard]] StatusOr<Backup> ChooseBackupBefore(const Folder& folder, UnixMillis time);

}  // namespace kvd::backup
