// Moves the cluster to its desired placement. It compares the topology's ring, and the voters of
// the system group, with what the groups' leaders report, and asks for the next safe steps, a few
// at a time (group_change.h has the rules of one step).
//
// It is stateless. The leader of the system group calls it repeatedly with the newest reports. A
// lost step is requested again, and a stale step is refused by its group's leader. So it does not
// matter where a former leader stopped.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "server/topology/group_change.h"
#include "server/topology/reports.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// A transfer copies a group's data to a new replica. Running transfers share a fixed number of
// slots ("places"). A transfer of kBytesPerPlace or more fills a slot. A smaller one takes only
// part of a slot, because it mostly waits for disks and replies. It takes at least kLeastOfAPlace,
// because too many transfers at once would queue up on the network and be retransmitted.
inline constexpr uint64_t kBytesPerPlace = 1U << 20U;
inline constexpr uint64_t kLeastOfAPlace = kBytesPerPlace / 64;

struct ReconcilerLimits {
  size_t steps = 64;        // The most steps to request.
  uint32_t transfers = 4;   // Slots for concurrent transfers; see kBytesPerPlace.
  uint64_t bytes = 0;       // Byte budget for new transfers; the last transfer may exceed it.
  uint64_t caught_up = 64;  // A learner may become a voter if at most this many entries behind.
};

struct Reconciliation {
  std::vector<Step> steps;                    // The steps to request, at most one per group.
  std::map<PartitionId, Obstacle> obstacles;  // Why each unfinished group is not as desired.
  uint64_t bytes = 0;                         // The size of the transfers that `steps` start.
  // How much of the transfer slots the running and the new transfers fill. A full slot counts as
  // kBytesPerPlace.
  uint64_t places = 0;

  [[nodiscard]] bool IsDone() const { return obstacles.empty(); }
};

// Returns the next steps: first those that move no data, then transfers, starting with the groups
// that have the fewest live voters. `silent` lists the nodes that are not heard.
[[nodiscard]] Reconciliation Reconcile(const Topology& topology, const Reports& reports,
                                       const std::set<NodeId>& silent,
                                       const ReconcilerLimits& limits, const Health& health = {});

}  // namespace kvd::topology
