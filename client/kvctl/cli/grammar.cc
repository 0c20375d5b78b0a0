#include "client/kvctl/cli/grammar.h"

#include <algorithm>

namespace kvd::kvctl {
std::span<const OptionSpec> GlobalOptions() {
  static const std::vector<OptionSpec> options = {
      {"endpoints", 'e', "HOST:PORT[,..]", "KVCTL_ENDPOINTS", "default 127.0.0.1:7400", true},
      {"cluster-file", 0, "FILE", "KVCTL_CLUSTER_FILE", "endpoints and CA from a kvd cluster file"},
      {"cacert", 0, "FILE", "KVCTL_CACERT", "use TLS, trust this CA"},
      {"cert", 0, "FILE", "KVCTL_CERT", "client certificate"},
      {"key", 0, "FILE", "KVCTL_KEY", "its private key"},
      {"insecure", 0, "", "", "plaintext to other machines"},
      {"context", 0, "NAME", "KVCTL_CONTEXT", "a cluster saved with kvctl context add", false,
       "CONTEXT"},
      {"db", 0, "N", "", "keys of this database of the Redis port"},
      {"timeout", 't', "DUR", "KVCTL_TIMEOUT", "whole command, default 5s; 0: none"},
      {"output", 'o', "FORMAT", "KVCTL_OUTPUT", "text json table raw hex base64", false,
       "text|json|table|raw|hex|base64"},
      {"color", 0, "WHEN", "", "auto always never; NO_COLOR works too", false, "auto|always|never"},
      {"quiet", 'q', "", "", "no results of writes, only errors"},
      {"verbose", 'v', "", "", "time, owner and hops, on stderr"},
      {"debug", 0, "", "", "gRPC's own log, on stderr"},
      {"yes", 'y', "", "", "begin what would be asked about"},
      {"no-input", 0, "", "", "ask nothing, fail instead"},
      {"help", 'h', "", "", "help, also of one command"},
      {"version", 'V', "", "", "kvctl's version"},
  };
  return options;
}

const CommandSpec* FindCommand(std::string_view name) {
  const auto commands = Commands();
  const auto it = std::ranges::find_if(commands, [&](const CommandSpec& command) {
    return command.name == name || (!command.alias.empty() && command.alias == name);
  });
  return it == commands.end() ? nullptr : &*it;
}

}  // namespace kvd::kvctl
