// Gives files that root creates to the right owner.
//
// A node that has a user of its own is sometimes started by root: by mistake, or permanently in a
// container on another user's volume. Files that root creates then belong to the owner of their
// folder, so that this user can continue.
//
// Threading: thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace kvd::machine {

// Whether kvd ignores an entry of a data directory: file systems, storage systems, version control
// and file managers create lost+found, .snapshot, .gitkeep, .DS_Store and the like on new volumes.
[[nodiscard]] bool IsIgnoredEntry(std::string_view name);

// Gives a file or folder that this process just created to the owner of its parent folder. No-op
// unless the process runs as root, or if root would lose access or lacks the permission.
void LeaveToOwner(const std::string& path);

// Applies LeaveToOwner() recursively to everything in `folder`, except ignored entries.
void LeaveAllToOwner(const std::string& folder);

// Returns the name of user `uid`, such as "kvd", or the number ("1000") if the user has no name.
[[nodiscard]] std::string UserName(unsigned int uid);

}  // namespace kvd::machine
