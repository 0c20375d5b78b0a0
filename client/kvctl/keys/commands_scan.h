// keys, scan, count: the keys of a range. Each page is printed before the next one is read.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Scan(Session& session, const CommandLine& line);  // Also keys.
ExitCode CountKeys(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
