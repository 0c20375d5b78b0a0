// Checks the permissions of the files that a node needs, without modifying them, so that
// --check-config can predict a failing start.
#pragma once

#include <optional>
#include <string>

#include "server/daemon/setup/setup.h"

namespace kvd::daemon {

// Returns an error message if this process's user cannot use or create the data directory or the
// log file. nullopt if no problem was found.
[[nodiscard]] std::optional<std::string> WhatIsOutOfReach(const Setup& setup);

// Returns an error message with a remedy if the data directory, or a file in it, belongs to another
// user and is not readable and writable. Otherwise nullopt.
[[nodiscard]] std::optional<std::string> WhatIsAnothers(const std::string& data_dir);

}  // namespace kvd::daemon
