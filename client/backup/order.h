// Orders backups by the log indexes in their manifests. Backup numbers are unreliable, because a
// mirror may hold backups of two folders, and so is the clock of the machine that made them.
//
// One exception: a cluster that was started from old copies of its data directories reuses indexes.
// Its backups then look older than they are, although their numbers and times are later.
//
// Threading: confined to one thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/backup/folder.h"
#include "common/status.h"

namespace kvd::backup {

// Sorts by number, and then within each series by Manifest::progress().
void SortBackups(const Folder& folder, std::vector<ManifestId>& ids);

// Whether `other` may be later than `latest` despite lower indexes: its number and time are later.
[[nodiscard]] bool MayBeLater(const Backup& other, const Backup& latest);

// Returns the named backup, or else the latest. Without a name it fails if the folder has several
// series, or if it is unclear which backup is the latest.
[[nodiscard]] StatusOr<Backup> ChooseBackup(const Folder& folder,
                                            const std::optional<std::string>& name);

}  // namespace kvd::backup
