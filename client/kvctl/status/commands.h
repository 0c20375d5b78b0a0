// The commands that show the state of the cluster.
//
// Threading: confined to the main thread.
#pragma once

#include <vector>

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

// All commands that show the cluster's state, including those below.
[[nodiscard]] std::vector<CommandSpec> StatusCommands();
[[nodiscard]] CommandSpec TopCommand();
[[nodiscard]] CommandSpec VerifyCommand();
[[nodiscard]] CommandSpec PingCommand();
[[nodiscard]] CommandSpec LogLevelCommand();
[[nodiscard]] CommandSpec PreferCommand();
[[nodiscard]] CommandSpec WaitCommand();

}  // namespace kvd::kvctl
