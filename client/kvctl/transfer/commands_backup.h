// backup: create, list, verify and prune. Also what restore shares with them.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "client/answers.h"
#include "client/backup/stream.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode RunBackup(Session& session, const CommandLine& line);

// --prefix; empty if it is not given.
[[nodiscard]] std::variant<std::string, Failure> BackupPrefixOf(const CommandLine& line);

// Checks the last argument, DIR or -, of a command that reads a backup.
[[nodiscard]] std::optional<Failure> CheckBackupInput(Session& session, const CommandLine& line);

[[nodiscard]] backup::StreamReader StreamOfInput(Session& session);

struct ReachedCluster {
  client::ClusterStatus status;
  uint32_t feature_level = 0;
};

// The status of a founded cluster. From then on the session asks all its nodes, so it outlives its
// endpoints. REQUIRES: session.Cluster() is not null.
[[nodiscard]] std::variant<ReachedCluster, Failure> ReachAllNodes(Session& session);

}  // namespace kvd::kvctl
