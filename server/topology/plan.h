// A preview of a change of the cluster, for the operator. A plan is made by deciding the command on
// the current topology (decision.h) and comparing the two topologies.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/ring/ring.h"
#include "server/topology/exposure.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// Replicas that one node takes over from another.
struct Transfer {
  std::optional<NodeId> from;  // The giving node; nullopt if the replica count grows.
  NodeId to;
  uint64_t copies = 0;
  uint64_t bytes = 0;

  friend bool operator==(const Transfer&, const Transfer&) = default;
};

struct Plan {
  std::vector<Transfer> transfers;                // The replica moves, sorted by `from`, `to`.
  uint64_t copies = 0;                            // Replicas to copy, over all `transfers`.
  uint64_t bytes = 0;                             // Bytes to copy; unknown sizes count as 0.
  uint64_t minimum_copies = 0;                    // Lower bound on `copies` for any balanced ring.
  std::map<NodeId, uint64_t> bytes_to_take;       // The bytes that each node receives.
  std::map<NodeId, ring::RingLoad> loads_before;  // Load of each node that holds a replica.
  std::map<NodeId, ring::RingLoad> loads_after;
  ring::Ratio fullest_before;  // The highest replica count of a node, divided by the mean.
  ring::Ratio fullest_after;
  std::vector<Exposure> exposures_before;
  std::vector<Exposure> exposures_after;
};

// The plan that leads from `before` to `after`. `sizes` has the reported bytes of each partition.
// REQUIRES: the two topologies have the same number of partitions. Each of them has at least one
// member that is not leaving.
[[nodiscard]] Plan MakePlan(const Topology& before, const Topology& after,
                            const std::map<PartitionId, uint64_t>& sizes);

}  // namespace kvd::topology
