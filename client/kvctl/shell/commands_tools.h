// version, help: about kvctl itself.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode ShowVersion(Session& session, const CommandLine& line);
ExitCode Help(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
