// `kvd --dev`: a cluster to try things on, without a file: N nodes on loopback, data in a temporary
// folder that goes when they stop.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/daemon/process/options.h"

namespace kvd::daemon {

// Called once the ports are bound, with what the node needs of others to serve; empty: nothing.
using OnStarted = std::function<void(const std::string& awaited)>;

// Runs one node until it is stopped, and returns its exit code. `started` may be empty.
using RunNode = int (*)(const NodeCommandLine& line, const OnStarted& started);

// Where clients reach each node; --listen moves the first port.
[[nodiscard]] std::vector<std::string> DevAddresses(const NodeCommandLine& line);

// Runs until interrupted; returns the exit code. Each node is a process of its own. Once all of
// them serve it calls `started`, and in the foreground says on stdout how to connect.
// REQUIRES: no thread was started.
[[nodiscard]] int RunDev(const NodeCommandLine& line, RunNode run, const OnStarted& started);

}  // namespace kvd::daemon
