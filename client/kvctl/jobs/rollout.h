// Waits until all nodes report a change of the topology.
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <string>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

using NodePredicate = std::function<bool(const client::NodeStatus&)>;

// Their names, such as "n1, n3". Empty if `holds` for all nodes.
[[nodiscard]] std::string NodesFailing(const client::ClusterStatus& status,
                                       const NodePredicate& holds);

// Likewise, the nodes that are down.
[[nodiscard]] std::string NamesOfNodesDown(const client::ClusterStatus& status);

// Returns the first status in which `holds` for all nodes, or the last one when the time is up.
Result<client::ClusterStatus> PollUntilAllNodes(Session& session, const NodePredicate& holds);

}  // namespace kvd::kvctl
