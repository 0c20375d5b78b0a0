// Everything that a process knows before it opens its data: the cluster file, and which of its
// nodes this is. It reads the file and asks the machine for its names. Nothing is written.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/machine/memory.h"
#include "config/cluster_file.h"
#include "config/node_settings.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/options.h"
#include "server/daemon/setup/memory_fit.h"
#include "server/daemon/setup/thread_counts.h"

namespace kvd::daemon {

struct Setup {
  config::ClusterFile file;
  config::NodeSettings node;
  std::string path;  // The path of the cluster file.
  std::vector<config::HostPort> join = {};
  bool stays = false;    // --stay: keep running after leaving the cluster.
  std::string warnings;  // Formatted cluster file warnings; may be empty.
  MemoryFit memory = {};
  ThreadCounts threads = {};
  uint32_t max_feature_level = kFeatureLevel;
  bool all_nodes_stopped = false;
  std::string started_by = {};  // As in kvd.v1.NodeLoad.
};

// Loads the cluster file and selects this node. Fails with kConfiguration, listing all its errors.
// Defaults shrink to fit `memory_limit`.
[[nodiscard]] OrFailure<Setup> MakeSetup(
    const NodeCommandLine& line, std::optional<uint64_t> memory_limit = machine::MemoryLimit());

// The node's data directory for messages. A relative one would hide a start in the wrong folder.
[[nodiscard]] std::string AbsoluteDataDir(const Setup& setup);

// Implements --check-config: validates the cluster file and reports errors like a compiler. If a
// node is named, also checks what that node needs. `code` is kOk or kConfiguration.
[[nodiscard]] Ended CheckConfig(const NodeCommandLine& line);

[[nodiscard]] Ended CheckAccess(const NodeCommandLine& line);

// Implements --print-config. Prints only the cluster-wide settings if no node is named and none
// matches this machine.
[[nodiscard]] Ended PrintConfig(const NodeCommandLine& line);

}  // namespace kvd::daemon
