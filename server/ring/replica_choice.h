// Decides which nodes hold which partition, in four steps: drop the replicas that the zone rule
// forbids, fix the quotas, move replicas from nodes above their quota to nodes below it, and fill
// the gaps. Each step is greedy, and leaves blocked cases to reroute.h.
//
// Pure. Threading: no shared state.
#pragma once

#include <span>
#include <vector>

#include "server/ring/assignment.h"

namespace kvd::ring {

// Returns the holders of each partition, unordered. `before` lists each partition's current holders
// in ring order; its lists are empty for a new ring.
[[nodiscard]] std::vector<std::vector<MemberIndex>> ChooseReplicas(
    const MemberTable& table, const ZoneRule& rule,
    std::span<const std::vector<MemberIndex>> before);

}  // namespace kvd::ring
