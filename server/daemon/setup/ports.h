// Checks that this node can use its ports, before anything is written. gRPC reports only that it
// failed, and a process that was started twice must not touch the data.
//
// Another process may take a port between this check and gRPC's own attempt. Then gRPC fails.
#pragma once

#include <optional>

#include "config/node_settings.h"
#include "server/daemon/process/failure.h"

namespace kvd::daemon {

// Binds and releases each port that kvd listens on. The error names the address, its setting, and
// the process that holds the port, if /proc shows it.
[[nodiscard]] std::optional<ExitError> WhatIsTaken(const config::NodeSettings& node);

}  // namespace kvd::daemon
