// `kvd --dev`: a trial cluster that needs no cluster file. It runs N nodes on loopback, with data
// in a temporary folder that is deleted when they stop.
#pragma once

#include <functional>
#include <string>

#include "server/daemon/process/options.h"

namespace kvd::daemon {

// Called once a node's ports are bound. `notes` are lines for the user, if the node has founded a
// cluster or still waits for something.
using OnStarted = std::function<void(const std::string& notes)>;

// Runs one node until it is stopped, and returns its exit code. `started` may be empty.
using RunNode = int (*)(const NodeCommandLine& line, const OnStarted& started);

// Runs each node in its own process until interrupted, and returns the exit code. Once all nodes
// serve, calls `started` and, in the foreground, prints how to connect.
// REQUIRES: `line` comes from WithDevPorts(), and no thread was started.
[[nodiscard]] int RunDev(const NodeCommandLine& line, RunNode run, const OnStarted& started);

}  // namespace kvd::daemon
