// `kvd --background` and `kvd --stop`: run a node as a service without a service manager.
//
// Threading: call before any thread is started.
#pragma once

#include "server/daemon/process/options.h"
#include "server/daemon/setup/dev.h"

namespace kvd::daemon {

// Calls `run` in a new process and session, with a pid file and a log file. Returns a message for
// the user once the node serves, or its error and exit code if it ends first. Waits only briefly
// for a node that needs other nodes to serve.
[[nodiscard]] OrFailure<Ended> StartInBackground(NodeCommandLine line, RunNode run);

// Stops the process that StartInBackground() started for the same command line, and waits until it
// exits. Succeeds if there is no such process.
[[nodiscard]] OrFailure<Ended> StopInBackground(const NodeCommandLine& line);

}  // namespace kvd::daemon
