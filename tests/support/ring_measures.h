// What tests measure of rings, to check the guarantees of placement.h.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>

#include "server/ring/moves.h"
#include "server/ring/ring.h"

namespace kvd::ring {

inline bool IsAtMost(const Ratio& ratio, uint64_t parts, uint64_t whole) {
  return ratio.numerator * whole <= parts * ratio.denominator;
}

inline bool Holds(const Ring& ring, PartitionId partition, NodeId node) {
  return std::ranges::count(ring.Replicas(partition), node) > 0;
}

inline std::map<NodeId, RingLoad> LoadsOf(const Ring& ring) {
  std::map<NodeId, RingLoad> loads;
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    for (const NodeId node : ring.Replicas(PartitionId{p})) ++loads[node].replicas;
    ++loads[ring.Owner(PartitionId{p})].owned;
  }
  return loads;
}

// As Ring::FullestByReplicas(), for the partitions that a node owns.
inline Ratio FullestByOwned(const Ring& ring, size_t members) {
  uint64_t fullest = 0;
  for (const auto& [node, load] : LoadsOf(ring)) fullest = std::max<uint64_t>(fullest, load.owned);
  return {.numerator = fullest * members, .denominator = ring.partitions()};
}

struct MoveCount {
  uint64_t added = 0;
  uint64_t removed = 0;
};

inline MoveCount Count(std::span<const Move> moves) {
  MoveCount count;
  for (const Move& move : moves) {
    count.added += move.added.size();
    count.removed += move.removed.size();
  }
  return count;
}

}  // namespace kvd::ring
