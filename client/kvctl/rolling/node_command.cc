#include "client/kvctl/rolling/node_command.h"

#include <fmt/format.h>

#include "absl/strings/str_replace.h"
#include "common/names.h"
#include "config/host_port.h"
#include "config/units.h"

namespace kvd::kvctl {

Result<NodeCommand> CommandForNode(const std::vector<std::string>& words,
                                   const client::NodeStatus& node) {
  const auto address = config::HostPort::Parse(node.address);
  if (!IsNodeName(node.name) || !address.ok()) {
    return Failure{
        .exit_code = ExitCode::kUnsafe,
        .reason = "MALFORMED_NODE",
        .message = fmt::format("the cluster reports the node {} at {}, which is not "
                               "safe to pass to a command; restart it by hand",
                               config::InQuotes(node.name), config::InQuotes(node.address))};
  }
  NodeCommand command{.variables = {"KVCTL_ROLLING_NODE=" + node.name,
                                    "KVCTL_ROLLING_HOST=" + address->host,
                                    "KVCTL_ROLLING_ADDRESS=" + address->ToString()}};
  for (const std::string& word : words) {
    command.words.push_back(absl::StrReplaceAll(word, {{"${node}", "${node}"},
                                                       {"${host}", "${host}"},
                                                       {"{node}", node.name},
                                                       {"{host}", address->host}}));
  }
  return command;
}

}  // namespace kvd::kvctl
