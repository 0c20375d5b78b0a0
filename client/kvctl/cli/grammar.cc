#include "client/kvctl/cli/grammar.h"

#include <algorithm>

namespace kvd::kvctl {
std::span<const OptionSpec> GlobalOptions() {
  static const std::vector<OptionSpec> options = {
      {"endpoints", 'e', "HOST:PORT[,..]", "KVCTL_ENDPOINTS",
       "nodes to contact (default 127.0.0.1:7400)", true},
      {"cluster-file", 0, "FILE", "KVCTL_CLUSTER_FILE",
       "read endpoints and CA from a kvd cluster file"},
      {"cacert", 0, "FILE", "KVCTL_CACERT", "use TLS, and trust this certificate authority"},
      {"cert", 0, "FILE", "KVCTL_CERT", "present this client certificate"},
      {"key", 0, "FILE", "KVCTL_KEY", "private key of the client certificate"},
      {"insecure", 0, "", "", "allow plaintext connections to other machines"},
      {"context", 0, "NAME", "KVCTL_CONTEXT", "use a cluster saved with kvctl context add", false,
       "CONTEXT"},
      {"db", 0, "N", "", "use the keys of this Redis database"},
      {"timeout", 't', "DUR", "KVCTL_TIMEOUT", "total time limit (default 5s; 0 is no limit)"},
      {"output", 'o', "FORMAT", "KVCTL_OUTPUT", "text, json, table, raw, hex or base64", false,
       "text|json|table|raw|hex|base64"},
      {"color", 0, "WHEN", "", "auto, always or never; NO_COLOR also works", false,
       "auto|always|never"},
      {"quiet", 'q', "", "", "do not print the results of writes"},
      {"verbose", 'v', "", "", "print the time, owner and hops on stderr"},
      {"debug", 0, "", "", "print gRPC's own log on stderr"},
      {"yes", 'y', "", "", "answer yes when asked for confirmation"},
      {"no-input", 0, "", "", "fail instead of asking a question"},
      {"help", 'h', "", "", "show the general help, or a command's help"},
      {"version", 'V', "", "", "print the version of kvctl"},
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
