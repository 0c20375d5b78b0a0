// Fills in the user's command for one node.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

struct NodeCommand {
  std::vector<std::string> words{};
  std::vector<std::string> variables{};  // Each is NAME=VALUE.
};

// Replaces {node} and {host} in each word, except in the shell's own ${node} and ${host}.
//
// kvctl starts no shell, but ssh joins its arguments into a line for one. So this fails unless the
// name and the host are well formed. They then have only letters, digits and ".:_-", and do not
// begin with a dash, so that neither a shell nor an option parser finds any meaning in them.
Result<NodeCommand> CommandForNode(const std::vector<std::string>& words,
                                   const client::NodeStatus& node);

}  // namespace kvd::kvctl
