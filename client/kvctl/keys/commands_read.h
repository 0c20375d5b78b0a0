// get, exists, and ttl without options: reads of single keys.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode Get(Session& session, const CommandLine& line);
ExitCode Exists(Session& session, const CommandLine& line);
ExitCode ShowTtl(Session& session, const std::string& key);

}  // namespace kvd::kvctl
