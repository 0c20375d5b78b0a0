// Computes the desired placement of replicas from the members. server/ring chooses the nodes, and
// this file assigns the ids: a replica that stays keeps its id, and a new one gets an unused id.
//
// Pure. Threading: no shared state.
#pragma once

#include <vector>

#include "server/ring/ring.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// Returns `topology` with its replicas spread over the members that are not leaving, with few moves
// (server/ring/placement.h has the bound). An empty ring is placed from scratch. Idempotent.
// REQUIRES: some member is not leaving.
[[nodiscard]] Topology WithDesiredPlacement(Topology topology);

// Returns `topology` with these voters of the system group. Existing voters keep their replica ids.
// REQUIRES: `voters` are distinct members, in ascending order.
[[nodiscard]] Topology WithVoters(Topology topology, const std::vector<NodeId>& voters);

// The topology's ring without replica ids. REQUIRES: every partition has a replica.
[[nodiscard]] ring::Ring RingOf(const Topology& topology);

// The members on which replicas may be placed: all that are not leaving.
[[nodiscard]] std::vector<ring::RingMember> Placeable(const Topology& topology);

}  // namespace kvd::topology
