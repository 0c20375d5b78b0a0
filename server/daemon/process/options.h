// kvd's command line and environment.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/features.h"
#include "config/host_port.h"
#include "config/node_settings.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/help.h"

namespace kvd::daemon {

// With --dev: the first node's client port, unless --listen overrides it.
inline constexpr int kFirstDevPort = 7400;

// With --dev: the distance between the client ports of consecutive nodes.
inline constexpr int kDevPortStep = 10;

// Where one node of --dev listens.
struct DevPorts {
  config::HostPort client;
  config::HostPort peer;
  std::optional<config::HostPort> resp;
};

struct NodeCommandLine {
  enum class Action { kRun, kCheckConfig, kCheckAccess, kPrintEffective, kPrintSample, kDev };

  Action action = Action::kRun;
  std::optional<std::string> config_path;  // The cluster file; nullopt: try the default paths.
  std::optional<std::string> node_flag;
  std::optional<std::string> node_environment;  // KVD_NODE; nullopt if --node is given.
  config::Overrides overrides;
  std::vector<config::HostPort> join;  // The peer addresses of --join; empty: not given.
  bool stays = false;  // --stay: a removed node idles instead of exiting, and rejoins on restart.
  uint32_t max_feature_level = kFeatureLevel;  // At most kFeatureLevel.
  bool all_nodes_stopped = false;              // See data/cold_start.h.
  int dev_nodes = 1;
  std::vector<DevPorts> dev_ports;  // One entry for each node, once WithDevPorts() has set them.
  bool starts_with_all = false;     // All nodes are being started together, as with --dev.
  bool in_background = false;
  bool stops = false;  // --stop: stop the node instead of starting one.
  std::optional<std::string> pid_file;
  std::optional<std::string> log_file;    // Overrides log.file.
  std::string access_of;                  // With kCheckAccess: the identity to check.
  std::optional<std::string> access_key;  // With kCheckAccess: the key to check; nullopt: all.

  // True for --dev with port 0. A program then reads the addresses from stdout, so everything that
  // is meant for people goes to stderr.
  [[nodiscard]] bool is_dev_on_free_ports() const {
    return action == Action::kDev && overrides.listen && overrides.listen->port == 0;
  }
};

// The output and exit code of a command that runs no node, such as --help or a usage error.
struct Ended {
  int code = kOk;
  std::string out;
  std::string error;
};
[[nodiscard]] std::variant<NodeCommandLine, Ended> ParseCommandLine(int argc,
                                                                    const char* const* argv);

[[nodiscard]] std::vector<OptionText> OptionHelp();

}  // namespace kvd::daemon
