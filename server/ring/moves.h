// The difference between two rings. It is the work that the reconciler has to do, the plan that an
// operator is shown, and the measure of how good a plan is.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "server/ring/ring.h"

namespace kvd::ring {

// How one partition differs between two rings. Unchanged partitions have no Move. Reordering the
// replicas is not a change. Each added replica means copying a partition's data over the network.
struct Move {
  PartitionId partition;
  std::vector<NodeId> added;  // Nodes that gain a replica. Sorted by id, as is `removed`.
  std::vector<NodeId> removed;

  friend bool operator==(const Move&, const Move&) = default;
};

// The moves that lead from one ring to the other, in the order of partitions; empty if there is
// nothing to do. REQUIRES: both have the same number of partitions.
[[nodiscard]] std::vector<Move> Moves(const Ring& from, const Ring& to);

// A lower bound on the number of replicas that must be added to get from `previous` to any ring
// with the guarantees of placement.h. The bound considers the quotas and the zone rule separately.
// It is exact unless zones differ in size and both force moves. REQUIRES: as for Rebalance().
[[nodiscard]] uint64_t MinimumMoves(const Ring& previous, std::span<const RingMember> members,
                                    uint32_t replication);

}  // namespace kvd::ring
