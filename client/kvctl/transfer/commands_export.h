// export: the keys of a range as JSON lines, partition by partition.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Export(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
