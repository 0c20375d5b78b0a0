// Gives files that root creates to the right owner.
//
// A node that normally runs as its own user is sometimes started by root: by mistake, or always in
// a container that mounts another user's volume. Files that root creates are therefore transferred
// to the owner of their folder, so that the node can later run as that user again.
//
// Threading: thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace kvd::machine {

// Whether kvd ignores this entry of a data directory. These are entries that other software puts on
// new volumes, such as lost+found, .snapshot, .gitkeep and .DS_Store.
[[nodiscard]] bool IsIgnoredEntry(std::string_view name);

// Transfers a file or folder that this process just created to the owner of its parent folder, if
// the process runs as root. Does nothing if root lacks the permission or would lose access.
void LeaveToOwner(const std::string& path);

// Applies LeaveToOwner() recursively to everything in `folder`, except ignored entries.
void LeaveAllToOwner(const std::string& folder);

// Returns the name of user `uid`, such as "kvd", or the number ("1000") if the user has no name.
[[nodiscard]] std::string UserName(unsigned int uid);

}  // namespace kvd::machine
