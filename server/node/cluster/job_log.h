// The lines by which each member logs the changes of the cluster.
//
// Pure. Threading: no shared state.
#pragma once

#include <vector>

#include "common/log.h"
#include "server/topology/topology.h"

namespace kvd::node {

// One line for each job of `topology` that is not in `before`, the jobs of the node's previous
// topology, or has another state there. A line says what changes, and who or what has asked.
[[nodiscard]] std::vector<LogLine> DescribeJobChanges(const std::vector<topology::Job>& before,
                                                      const topology::Topology& topology);

}  // namespace kvd::node
