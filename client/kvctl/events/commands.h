// The command `events`, whose verbs append to, read, trim and repair an event log.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec EventsCommand();

// The verbs that have files of their own. `log` is the name of the log, as it is stored.
Result<> ReadEventLog(Session& session, const CommandLine& line, const std::string& log);
Result<> RepairEventLog(Session& session, const CommandLine& line, const std::string& log);

}  // namespace kvd::kvctl
