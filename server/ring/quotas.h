// The quota of every node: how many replicas it will hold in the finished ring. Quotas are fixed
// before any replica is placed, so that the counts come out exact. They can always be met. With P
// partitions, a node with quota q could hold the fraction q/P of every partition. That solves a
// flow problem with integer bounds, so an integer solution exists too.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "server/ring/zone_rule.h"

namespace kvd::ring {

class Quotas {
 public:
  // Distributes rule.replicas() * partitions replicas. Where rounding leaves a choice, the larger
  // quota goes to members that already hold that many (`held`), which saves moves.
  Quotas(const MemberTable& table, const ZoneRule& rule, uint32_t partitions,
         std::span<const uint32_t> held);

  [[nodiscard]] uint32_t Of(MemberIndex member) const { return quotas_[member]; }

  // Whether the quotas stay as even as they are if `from` gets one replica less and `to` one more.
  [[nodiscard]] bool Shiftable(MemberIndex from, MemberIndex to) const;

  // REQUIRES: Shiftable(from, to).
  void Shift(MemberIndex from, MemberIndex to);

 private:
  struct Zone {
    uint64_t least;  // The lowest value that `total` may have; `most` is the highest.
    uint64_t most;
    uint64_t total;  // The sum of the quotas of the zone's members.
    uint64_t small;  // The quota of each member of the zone is `small` or `small` + 1.
  };

  const MemberTable& members_;
  std::vector<Zone> zones_;
  std::vector<uint32_t> quotas_;  // For each member, the number of replicas it is to hold.
};

}  // namespace kvd::ring
