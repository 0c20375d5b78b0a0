// doctor: examines the cluster, from here.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Doctor(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
