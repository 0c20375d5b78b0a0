// `kvd --background` and `kvd --stop`: a node as a service, where there is no service manager.
//
// Threading: before any thread is started.
#pragma once

#include "server/daemon/process/options.h"
#include "server/daemon/setup/dev.h"

namespace kvd::daemon {

// Calls `run` in a process and a session of its own, with a pid file and a log file. Returns once
// it serves, with what to tell the user, or once it has ended, with its error and its exit code.
// A node that needs others to serve is waited for only briefly.
[[nodiscard]] OrFailure<Ended> StartInBackground(NodeCommandLine line, RunNode run);

// Stops the process that StartInBackground() began for the same line, and waits for its end. It is
// no error if there is none.
[[nodiscard]] OrFailure<Ended> StopInBackground(const NodeCommandLine& line);

}  // namespace kvd::daemon
