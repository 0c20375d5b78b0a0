// Expands a path that a user gives to kvd or kvctl. Often no shell has expanded it: in a unit file,
// a crontab, a container's command, or after `--option=`.
//
// Threading: thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::machine {

// Replaces a leading ~ or $HOME by `home`. Refuses any other leading variable or ~USER/, so that no
// folder of that name is created. If the first component exists, returns `path` unchanged.
[[nodiscard]] StatusOr<std::string> ResolveUserPath(const std::string& path, std::string_view home);

}  // namespace kvd::machine
