// The commands that follow keys: watch, and wait --key.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec WatchCommand();

// REQUIRES: `line` has the option kWatchedKey.
Result<> WaitForKey(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
