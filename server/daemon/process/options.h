// kvd's command line and environment.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "config/host_port.h"
#include "config/node_settings.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/help.h"

namespace kvd::daemon {

// With --dev: the first port of clients, unless --listen says otherwise.
inline constexpr int kFirstDevPort = 7400;

// With --dev: how far apart the clients' ports of two nodes are.
inline constexpr int kDevPortStep = 10;

struct NodeCommandLine {
  enum class Action { kRun, kCheckConfig, kCheckAccess, kPrintEffective, kPrintSample, kDev };

  Action action = Action::kRun;
  std::optional<std::string> config_path;  // Not given: the default places.
  std::optional<std::string> node_flag;
  std::optional<std::string> node_environment;  // Not set if the flag is.
  config::Overrides overrides;
  std::vector<config::HostPort> join;  // Peer addresses of the cluster to ask; empty: not given.
  bool stays = false;  // Once removed, it waits to be stopped, or joins anew, where it would end.
  int dev_nodes = 1;
  bool starts_with_all = false;  // The other nodes are being started, too.
  bool in_background = false;
  bool stops = false;  // Stops the process that runs in the background, instead.
  std::optional<std::string> pid_file;
  std::optional<std::string> log_file;    // Instead of log.file.
  std::string access_of;                  // With kCheckAccess: whose.
  std::optional<std::string> access_key;  // Likewise; not given: to all keys.
};

// What a process is started with, a flag before its variable; or the text and code with which it
// ends at once (--help, --version, a mistake, named with the flag or the variable it is in).
struct Ended {
  int code = kOk;
  std::string out;    // For stdout.
  std::string error;  // For stderr.
};
[[nodiscard]] std::variant<NodeCommandLine, Ended> ParseCommandLine(int argc,
                                                                    const char* const* argv);

// The options as --help has them: what is typed, and what it means.
[[nodiscard]] std::vector<OptionText> OptionHelp();

}  // namespace kvd::daemon
