// Checks that this node can use its ports, before anything is written. gRPC says only that it
// failed, and a process that was started twice must not touch the data.
//
// Another process may take a port between this check and gRPC's own attempt. Then gRPC fails.
#pragma once

#include <optional>

#include "config/node_settings.h"
#include "server/daemon/process/failure.h"

namespace kvd::daemon {

// Binds each port kvd listens on, and lets go of it. The failure names the address, its key, and
// who has the port as far as /proc tells: a process of another user is "another process".
[[nodiscard]] std::optional<ExitError> WhatIsTaken(const config::NodeSettings& node);

}  // namespace kvd::daemon
