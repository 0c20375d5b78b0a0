// Which backup is the later one. Numbers cannot tell, because a mirror may hold those of two
// folders, and neither can the clock of the machine that made them. The log indexes in the
// manifests can.
//
// One exception: a cluster that was started from old copies of its data directories repeats
// indexes. Its backups then look older than they are, though number and time both say otherwise.
//
// Threading: confined to one thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/backup/folder.h"
#include "common/status.h"

namespace kvd::backup {

// By number, and then within each series by Manifest::progress().
void SortBackups(const Folder& folder, std::vector<ManifestId>& ids);

// Whether `other` may be later than `latest` of the same series, by the exception above.
[[nodiscard]] bool MayBeLater(const Backup& other, const Backup& latest);

// The backup of that name, or else the latest. Without a name it fails if the folder has several
// series, or leaves a doubt.
[[nodiscard]] StatusOr<Backup> ChooseBackup(const Folder& folder,
                                            const std::optional<std::string>& name);

}  // namespace kvd::backup
