// What the tests of rings share: the first nodes, members written as sizes of zones, and the
// promises of placement restated as checks that hold for any ring.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/ring/moves.h"
#include "server/ring/placement.h"
#include "tests/support/ring_measures.h"

namespace kvd::ring {

inline constexpr NodeId kN1{1};
inline constexpr NodeId kN2{2};
inline constexpr NodeId kN3{3};

// `count` nodes from n1 on, each a zone of its own.
inline std::vector<RingMember> Nodes(uint32_t count) {
  std::vector<RingMember> members;
  for (uint32_t id = 1; id <= count; ++id) members.push_back({.id = NodeId{id}, .zone = ""});
  return members;
}

// Zones a, b, c... of these sizes, nodes numbered from 1 through all of them.
inline std::vector<RingMember> Zones(const std::vector<uint32_t>& sizes) {
  std::vector<RingMember> members;
  for (size_t zone = 0; zone < sizes.size(); ++zone) {
    for (uint32_t i = 0; i < sizes[zone]; ++i) {
      members.push_back({.id = NodeId{static_cast<uint32_t>(members.size() + 1)},
                         .zone = std::string(1, static_cast<char>('a' + zone))});
    }
  }
  return members;
}

inline std::string ZoneOf(const RingMember& member) {
  return member.zone.empty() ? "node " + std::to_string(member.id.value) : member.zone;
}

// The sizes of the zones of `members`.
inline std::map<std::string, uint32_t> ZoneSizes(const std::vector<RingMember>& members) {
  std::map<std::string, uint32_t> sizes;
  for (const RingMember& member : members) ++sizes[ZoneOf(member)];
  return sizes;
}

// The replicas of one partition in each zone.
inline std::map<std::string, uint32_t> ReplicasByZone(const Ring& ring, PartitionId partition,
                                                      const std::vector<RingMember>& members) {
  std::map<std::string, uint32_t> replicas;
  for (const RingMember& member : members) {
    replicas[ZoneOf(member)] += Holds(ring, partition, member.id) ? 1 : 0;
  }
  return replicas;
}

// True if no partition could be spread more evenly: a zone that holds two replicas more than
// another one holds them because the other is used up.
inline bool SpreadsZonesEvenly(const Ring& ring, const std::vector<RingMember>& members) {
  const auto sizes = ZoneSizes(members);
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition) {
    const auto replicas = ReplicasByZone(ring, PartitionId{partition}, members);
    for (const auto& [full, many] : replicas) {
      for (const auto& [scarce, few] : replicas) {
        if (many > few + 1 && few < sizes.at(scarce)) return false;
      }
    }
  }
  return true;
}

// True if all members hold equally many replicas, to within one.
inline bool HoldsEqually(const Ring& ring, const std::vector<RingMember>& members) {
  const uint64_t total = uint64_t{ring.partitions()} * ring.replication();
  const uint64_t share = total / members.size();
  auto loads = LoadsOf(ring);
  return std::all_of(members.begin(), members.end(), [&](const RingMember& member) {
    const uint64_t held = loads[member.id].replicas;
    return held == share || held == share + (total % members.size() == 0 ? 0 : 1);
  });
}

// True if all members own equally many partitions, to within one.
inline bool OwnsEqually(const Ring& ring, const std::vector<RingMember>& members) {
  const uint64_t share = ring.partitions() / members.size();
  auto loads = LoadsOf(ring);
  return std::all_of(members.begin(), members.end(), [&](const RingMember& member) {
    const uint64_t owned = loads[member.id].owned;
    return owned == share || owned == share + (ring.partitions() % members.size() == 0 ? 0 : 1);
  });
}

// What each survivor owns once `dead` is gone and its next owners have taken over.
inline std::map<NodeId, uint32_t> OwnedWithout(const Ring& ring, NodeId dead) {
  std::map<NodeId, uint32_t> owned;
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition) {
    const auto replicas = ring.Replicas(PartitionId{partition});
    ++owned[replicas[0] == dead ? replicas[1] : replicas[0]];
  }
  return owned;
}

// The most that any node owns after any one death, over the mean of the survivors.
inline Ratio FullestAfterADeath(const Ring& ring, const std::vector<RingMember>& members) {
  uint64_t fullest = 0;
  for (const RingMember& dead : members) {
    for (const auto& [node, owned] : OwnedWithout(ring, dead.id)) {
      fullest = std::max<uint64_t>(fullest, owned);
    }
  }
  return {.numerator = fullest * (members.size() - 1), .denominator = ring.partitions()};
}

}  // namespace kvd::ring
