// What every part of a node goes by: which node and shard it is, the time of the event that is
// being handled, and who is in the cluster. Node sets the time; only membership changes the rest.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/topology/topology.h"

namespace kvd::node {

struct Context {
  // A member until a moment ago. It still gets frames, so that it learns that it was removed.
  struct Departed {
    topology::Member member;
    Instant until;
  };

  const Shard shard = {};
  const topology::NodeCard card = {};  // Of this node.
  const Incarnation incarnation = {};
  Instant now = {};                              // Of the last event.
  NodeId self = {};                              // 0 before founding.
  const topology::Topology* topology = nullptr;  // The one in force; nullptr before founding.
  std::map<NodeId, Departed> departed = {};

  // Where the topology wants the replicas of a partition, or of the system group, in the order in
  // which they should lead. REQUIRES: founded.
  [[nodiscard]] const std::vector<raft::ReplicaDescriptor>& DesiredReplicas(
      PartitionId partition) const;
  [[nodiscard]] std::vector<NodeId> DesiredNodes(PartitionId partition) const;

  // The partition that an operation is for. REQUIRES: founded.
  [[nodiscard]] PartitionId PartitionFor(const Operation& operation) const;

  // Whether the cluster has this group: peers may name any. REQUIRES: founded.
  [[nodiscard]] bool HasGroup(GroupId group) const;

  // A node's name, for messages.
  [[nodiscard]] std::string NameOf(NodeId node) const;
};

}  // namespace kvd::node
