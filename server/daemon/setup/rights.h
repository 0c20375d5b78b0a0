// Whether this process may use the files that its node needs, without touching them. --check-config
// can tell this in advance, and a start would fail with it.
#pragma once

#include <optional>
#include <string>

#include "server/daemon/setup/setup.h"

namespace kvd::daemon {

// A sentence about the data directory or the log file, for the user this process runs as: a
// directory that is missing and cannot be created counts. nullopt: as far as can be told, all is
// well.
[[nodiscard]] std::optional<std::string> WhatIsOutOfReach(const Setup& setup);

// The first file in the data directory, or the directory, that this process may not read and write
// though it is there: whose it is, and what to do. nullopt: there is none.
[[nodiscard]] std::optional<std::string> WhatIsAnothers(const std::string& data_dir);

}  // namespace kvd::daemon
