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
  uint32_t lost = 0;     // How many partitions would lose all replicas if `failure` fails.
  uint32_t stopped = 0;  // How many would lose their majority, including the `lost` ones.

  friend bool operator==(const Exposure&, const Exposure&) = default;
};

// Returns the nodes and zones whose failure would leave a partition without a majority. Nodes come
// first, in order of id. Zones follow in order of name; a zone with only one node is left out.
[[nodiscard]] std::vector<Exposure> ExposuresOf(const Topology& topology);

}  // namespace kvd::topology
