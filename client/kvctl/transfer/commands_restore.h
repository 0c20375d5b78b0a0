// restore: puts the keys of a backup through a pipeline. A folder is read twice, first to check it
// and the cluster. A pipe is read once, and each piece is checked before its keys are written.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Restore(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
