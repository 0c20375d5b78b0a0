// batch: several writes and checks in one partition, all or none.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Batch(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
