// Checks that this node can use its ports, before anything is written. gRPC reports only that it
// failed, and a process that was started twice must not touch the data.
//
// Another process may take a port between this check and gRPC's own attempt. Then gRPC fails.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "config/node_settings.h"
#include "server/daemon/process/failure.h"

namespace kvd::daemon {

// Binds and releases each port that kvd listens on. The error names the address, its setting, and
// the process that holds the port, if /proc shows it.
[[nodiscard]] std::optional<ExitError> WhatIsTaken(const config::NodeSettings& node);

// Returns "pid 812 (kvd)" or "another process" if `at` is in use on this machine.
[[nodiscard]] std::optional<std::string> WhoListensOn(const config::HostPort& at);

// Whether /proc shows that the process `pid` listens on `at`.
[[nodiscard]] bool ListensOn(pid_t pid, const config::HostPort& at);

// Whether `at` has addresses, none of which is of this machine.
[[nodiscard]] bool IsOfAnotherHost(const config::HostPort& at);

}  // namespace kvd::daemon
