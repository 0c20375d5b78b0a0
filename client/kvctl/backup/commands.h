// The commands backup and restore, and what they share.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <string>

#include "client/answers.h"
#include "client/backup/read.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec BackupCommand();
[[nodiscard]] CommandSpec RestoreCommand();

Result<> PruneBackups(Session& session, const CommandLine& line);
Result<> PinOrUnpin(Session& session, const CommandLine& line);

// As ParseTtl(), with the further units min and mo (31 days).
[[nodiscard]] StatusOr<std::chrono::milliseconds> ParseAge(const std::string& text);

// Shows the progress in `shown`, and ends the task when the session is out of time.
[[nodiscard]] backup::Progress ShownBy(const Session& session, BulkProgress& shown);

// Checks the last argument, DIR or -, of a command that reads a backup.
Result<> CheckBackupInput(Session& session, const CommandLine& line);

// Returns the status of a founded cluster, and adds all its nodes to the session's endpoints.
// REQUIRES: the session is connected.
Result<client::ClusterStatus> ReachAllNodes(Session& session);

}  // namespace kvd::kvctl
