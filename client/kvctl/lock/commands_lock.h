// lock: runs a command while kvctl holds a client::Lock.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// The exit code can be any that the command ends with.
ExitCode RunLocked(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
