// `kvd --background`: runs a node as a service without a service manager.
//
// Threading: call before any thread is started.
#pragma once

#include <string>

#include "server/daemon/process/options.h"
#include "server/daemon/setup/dev.h"

namespace kvd::daemon {

// Calls `run` in a new process and session, with a pid file and a log file. Returns a message for
// the user once the node serves, or its error and exit code if it ends first. Waits only briefly
// for a node that needs other nodes to serve.
[[nodiscard]] OrFailure<Ended> StartInBackground(NodeCommandLine line, RunNode run);

// The pid file that StartInBackground() uses for the same command line and environment.
[[nodiscard]] OrFailure<std::string> PidFileOf(const NodeCommandLine& line);

}  // namespace kvd::daemon
