// The commands that change the cluster, and that show the jobs which carry out the changes.
//
// Threading: confined to the main thread.
#pragma once

#include <string>
#include <vector>

#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

[[nodiscard]] std::vector<CommandSpec> ChangeCommands();
[[nodiscard]] CommandSpec JobsCommand();
[[nodiscard]] CommandSpec MaintenanceCommand();

// Follows the job with this number until it has ended.
Result<> WaitForJob(Session& session, const std::string& number);

}  // namespace kvd::kvctl
