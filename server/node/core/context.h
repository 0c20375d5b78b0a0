// State that all parts of a node share: the identity of the node and shard, the time of the current
// event, and the topology. Node sets the time; only ClusterMembership changes the rest.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/core/shard_usage.h"
#include "server/topology/topology.h"

namespace kvd::node {

struct Context {
  // After so long without an event, or without a frame of a peer, that node counts as paused.
  static constexpr Duration kPause = std::chrono::seconds(1);

  // A recently removed member. It still gets frames, so that it learns of its removal.
  struct Departed {
    topology::Member member;
    Instant until;
  };

  const Shard shard = {};
  topology::NodeCard card = {};  // Its level is Founding::feature_level() once `topology` is set.
  const Incarnation incarnation = {};
  Instant now = {};                              // The time of the latest event.
  Instant woke_at = Instant::min();              // When the latest pause ended.
  NodeId self = {};                              // This node's id; 0 while `topology` is null.
  const topology::Topology* topology = nullptr;  // The current one; null until founded or joined.
  std::map<NodeId, Departed> departed = {};

  // The highest epoch that a peer has shown, and until when its topology is expected to arrive.
  Epoch heard_epoch = {};
  Instant awaits_topology_until = {};

  ShardUsage other_shards = {};

  // How much of the node's `limit` this shard may use, for work that waits and is not refused: all
  // that the others leave, and at least an equal part. So no shard waits for another, and the node
  // exceeds the limit only until those above their part have finished what they began.
  [[nodiscard]] uint64_t ShareOf(uint64_t limit, ShardUsage::Amount amount) const;

  // REQUIRES: `topology` is set.
  [[nodiscard]] bool AwaitsTopology() const {
    return heard_epoch > topology->epoch && now < awaits_topology_until;
  }

  // The replicas that the topology assigns to a partition or to the system group, and their nodes
  // in order of preference for leadership. REQUIRES: `topology` is set.
  [[nodiscard]] const std::vector<raft::ReplicaDescriptor>& DesiredReplicas(
      PartitionId partition) const;
  [[nodiscard]] std::vector<NodeId> DesiredNodes(PartitionId partition) const;

  // The partition that `operation` is routed to. REQUIRES: `topology` is set.
  [[nodiscard]] PartitionId PartitionFor(const Operation& operation) const;

  // Whether `group` exists. Use it to check group ids from peers. REQUIRES: `topology` is set.
  [[nodiscard]] bool HasGroup(GroupId group) const;

  [[nodiscard]] std::string NameOf(NodeId node) const;
};

}  // namespace kvd::node
