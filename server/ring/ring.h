// The ring: which nodes should hold a replica of which partition, and in which order. placement.h
// computes rings from members and zones, and moves.h compares two rings. The ring is only the
// desired placement. The actual replicas are in each Raft group's configuration.
//
// This module is pure and deterministic. It uses only integers and sorted containers, so that every
// node computes the same ring from the same members. A ring is stored, not recomputed, so a later
// release can change the algorithm without moving data in existing clusters.
//
// Threading: immutable.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "common/status.h"
#include "common/types.h"

namespace kvd::ring {

// A node on which the ring may place replicas.
struct RingMember {
  NodeId id;
  std::string zone;  // Failure domain. Empty: the node is a failure domain of its own.

  friend bool operator==(const RingMember&, const RingMember&) = default;
};

struct RingLoad {
  uint32_t owned = 0;     // The number of partitions whose preferred owner is the node.
  uint32_t replicas = 0;  // The number of partitions with a replica on the node, owned or not.

  friend bool operator==(const RingLoad&, const RingLoad&) = default;
};

// An exact fraction, so that limits such as 1.01 are compared without rounding.
struct Ratio {
  uint64_t numerator = 0;
  uint64_t denominator = 1;
};

class Ring {
 public:
  // One list of replicas per partition, preferred owner first. Fails unless the number of
  // partitions is a power of two, every list has the same length of at least one, and no list names
  // a node twice or node 0.
  [[nodiscard]] static StatusOr<Ring> FromLists(std::span<const std::vector<NodeId>> lists);

  [[nodiscard]] uint32_t partitions() const { return partitions_; }

  // Replicas per partition: the requested number, or the number of members if that is smaller.
  [[nodiscard]] uint32_t replication() const { return replication_; }

  // The nodes that should hold `partition`. The first is the owner (the preferred leader), and the
  // second should take over if the owner fails. REQUIRES: partition < partitions().
  [[nodiscard]] std::span<const NodeId> Replicas(PartitionId partition) const;

  // The preferred owner. REQUIRES: partition < partitions().
  [[nodiscard]] NodeId Owner(PartitionId partition) const { return Replicas(partition).front(); }

  // The replicas of the fullest node divided by the mean over `members` nodes; 1 is perfect. The
  // caller passes `members` because a ring omits nodes without replicas. REQUIRES: members > 0.
  [[nodiscard]] Ratio FullestByReplicas(size_t members) const;

  friend bool operator==(const Ring&, const Ring&) = default;

 private:
  explicit Ring(std::span<const std::vector<NodeId>> lists);

  uint32_t partitions_ = 0;
  uint32_t replication_ = 0;
  std::vector<NodeId> replicas_;  // The replica lists of all partitions, `replication_` nodes each.
};

}  // namespace kvd::ring
