// import: puts the keys of JSON lines through the pipeline.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Import(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
