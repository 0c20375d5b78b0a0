// ping, log-level: one node, asked itself.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Ping(Session& session, const CommandLine& line);
ExitCode SetLogLevel(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
