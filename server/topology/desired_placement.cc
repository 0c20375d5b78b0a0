#include "server/topology/desired_placement.h"

#include <algorithm>
#include <span>
#include <utility>

#include "common/check.h"
#include "server/ring/placement.h"

namespace kvd::topology {
namespace {

// Returns a replica for each of `nodes`: the one in `before`, or a new one with an id from `next`.
std::vector<raft::ReplicaDescriptor> AssignReplicaIds(
    std::span<const NodeId> nodes, const std::vector<raft::ReplicaDescriptor>& before,
    ReplicaId& next) {
  std::vector<raft::ReplicaDescriptor> replicas;
  for (const NodeId node : nodes) {
    const auto same = std::ranges::find(before, node, &raft::ReplicaDescriptor::node);
    if (same != before.end()) {
      replicas.push_back(*same);
      continue;
    }
    replicas.push_back({next, node});
    ++next.value;
  }
  return replicas;
}

}  // namespace

std::vector<ring::RingMember> Placeable(const Topology& topology) {
  std::vector<ring::RingMember> members;
  for (const Member& member : topology.members) {
    if (member.TakesReplicas()) members.push_back({member.id, member.card.zone});
  }
  return members;
}

ring::Ring RingOf(const Topology& topology) {
  std::vector<std::vector<NodeId>> lists(topology.ring.size());
  for (size_t p = 0; p < lists.size(); ++p) {
    for (const raft::ReplicaDescriptor& replica : topology.ring[p]) {
      lists[p].push_back(replica.node);
    }
  }
  StatusOr<ring::Ring> ring = ring::Ring::FromLists(lists);
  KVD_CHECK(ring.ok(), Message(ring.status()));
  return *std::move(ring);
}

Topology WithDesiredPlacement(Topology topology) {
  const std::vector<ring::RingMember> members = Placeable(topology);
  const auto most = static_cast<uint32_t>(members.size());
  const uint32_t replication = std::min(topology.desired_replication, most);
  const bool is_new = topology.ring.front().empty();
  const ring::Ring ring = is_new ? ring::Place(members, topology.partitions(), replication)
                                 : ring::Rebalance(RingOf(topology), members, replication);
  topology.replication = ring.replication();
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    topology.ring[p] =
        AssignReplicaIds(ring.Replicas(PartitionId{p}), topology.ring[p], topology.next_replica);
  }
  return topology;
}

Topology WithVoters(Topology topology, const std::vector<NodeId>& voters) {
  topology.system_voters = AssignReplicaIds(voters, topology.system_voters, topology.next_replica);
  return topology;
}

}  // namespace kvd::topology
