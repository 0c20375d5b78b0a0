// Everything that a process knows before it touches its data: the cluster file, and which of its
// nodes this is. It reads the file and asks the machine for its names. Nothing is written.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "config/cluster_file.h"
#include "config/node_settings.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/options.h"

namespace kvd::daemon {

struct Setup {
  config::ClusterFile file;
  config::NodeSettings node;
  std::string path;                         // Of the cluster file.
  std::vector<config::HostPort> join = {};  // As in CommandLine.
  bool stays = false;                       // Likewise.
  std::string warnings;                     // Rendered; empty: none.
};

// Fails with kConfiguration and every mistake of the file at once, or what else is wrong.
[[nodiscard]] OrFailure<Setup> MakeSetup(const NodeCommandLine& line);

// Parses, validates, and reports like a compiler: for --check-config. With a node named, also what
// that node needs is checked. `code` is kOk or kConfiguration.
[[nodiscard]] Ended CheckConfig(const NodeCommandLine& line);

// What the file's rules allow somebody (access.h): for --check-access.
[[nodiscard]] Ended CheckAccess(const NodeCommandLine& line);

// What this node runs with; what all nodes do, if none is named and the machine does not tell which
// this is.
[[nodiscard]] Ended PrintConfig(const NodeCommandLine& line);

}  // namespace kvd::daemon
