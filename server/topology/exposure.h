// Finds single points of failure: nodes and zones whose loss would cost data or a majority.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "server/topology/topology.h"

namespace kvd::topology {

struct Zone {
  std::string name;

  friend bool operator==(const Zone&, const Zone&) = default;
};

struct Exposure {
  std::variant<NodeId, Zone> failure;
  uint32_t lost = 0;     // How many partitions would lose all replicas by `failure`.
  uint32_t stopped = 0;  // How many would lose their majority, including the `lost` ones.

  friend bool operator==(const Exposure&, const Exposure&) = default;
};

// Every node (in order of id), then every zone of several nodes (in order of name), whose failure
// would leave a partition of `topology` without a majority.
[[nodiscard]] std::vector<Exposure> ExposuresOf(const Topology& topology);

}  // namespace kvd::topology
