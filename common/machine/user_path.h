// A path that a user gives to kvd or kvctl. Often no shell has seen it: in a unit file, a crontab,
// a container's command, or after `--option=`.
//
// Threading: thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::machine {

// Replaces a leading ~ or $HOME by `home`, and refuses any other variable or ~USER/ there, so that
// no folder of such a name is made. A name that exists is taken as it is.
[[nodiscard]] StatusOr<std::string> ResolveUserPath(const std::string& path, std::string_view home);

}  // namespace kvd::machine
