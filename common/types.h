// The ids of nodes, partitions, replicas, groups and epochs. They are distinct types that do not
// convert into one another, so that a partition cannot be passed for a node.
//
// Pure values. Threading: values, copy freely.
#pragma once

#include <compare>
#include <cstdint>
#include <ostream>
#include <utility>

#include "common/clock.h"

namespace kvd {

template <typename Tag, typename Rep>
struct Id {
  Rep value{};

  friend constexpr auto operator<=>(const Id&, const Id&) = default;
  friend std::ostream& operator<<(std::ostream& out, const Id& id) { return out << +id.value; }
  template <typename Hash>
  friend Hash AbslHashValue(Hash hash, const Id& id) {
    return Hash::combine(std::move(hash), id.value);
  }
};

// A member of the cluster. The topology assigns ids from 1 and never reuses them; 0 means none. An
// id is only meaningful within one cluster. A node's permanent identity is its Uuid.
using NodeId = Id<struct NodeIdTag, uint32_t>;

// A partition: one of P equal ranges of the 64-bit hash space of keys, numbered 0..P-1.
using PartitionId = Id<struct PartitionIdTag, uint32_t>;

// A replica of a partition. The topology assigns ids from 1 and never reuses them; 0 means none.
using ReplicaId = Id<struct ReplicaIdTag, uint64_t>;

// A Raft group: 0 is the system group, which stores the topology. Partition p is group p + 1.
using GroupId = Id<struct GroupIdTag, uint32_t>;
inline constexpr GroupId kSystemGroup{0};
constexpr GroupId GroupOf(PartitionId partition) {
  return GroupId{partition.value + 1};
}

// REQUIRES: `group` is not the system group.
constexpr PartitionId PartitionOf(GroupId group) {
  return PartitionId{group.value - 1};
}

// The version number of the topology, incremented by each change. 0 means no topology yet.
using Epoch = Id<struct EpochTag, uint64_t>;

// A position in a group's log, from 1; 0 is "before the first". The index of the entry that wrote a
// value is the value's version.
using Index = uint64_t;
using Version = Index;

// A Raft term, from 1.
using Term = uint64_t;

// The most replicas that a partition can be given.
inline constexpr uint32_t kMaxReplication = 7;

}  // namespace kvd
