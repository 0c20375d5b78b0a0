// Checks whether a node is healthy, from its own view of the cluster. When all nodes are healthy, a
// rolling restart may stop the next node. With three replicas per key, the next disk may then be
// replaced too.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/node/core/view.h"

namespace kvd::node {

struct Check {
  std::string_view name;
  std::string wrong = {};  // Why the check fails; empty: it passes.
};

// Runs these checks for the node that produced `view`:
//   member     the node is founded, or the system group has recorded that its join is complete
//   serving    the node is not draining
//   replicas   all replicas that the topology assigns to the node, including the system group's,
//              exist and vote
//   owners     every local replica has a reachable owner
//   caught_up  according to the owners, the local replicas lack only entries in flight, and need
//              no snapshot
//   links      no two live nodes are partitioned; they would need a third to form a majority
//   disk       log writes finish in time; otherwise a majority that needs this node would wait
//   data       no damage was found
// Another node being down fails no check, because that node's own probe fails.
[[nodiscard]] std::vector<Check> CheckReadiness(const ClusterView& view);

}  // namespace kvd::node
