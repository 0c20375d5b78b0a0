// How many replicas of one partition each zone may hold: the guarantee "Zones" of placement.h.
//
// Pure. Threading: immutable.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "server/ring/member_table.h"

namespace kvd::ring {

class ZoneRule {
 public:
  // REQUIRES: `replicas` is at least 1 and at most the number of members.
  ZoneRule(const MemberTable& table, uint32_t replicas);

  [[nodiscard]] uint32_t replicas() const { return replicas_; }

  // Every partition has Low() or High() replicas in the zone; High() is Low() or one more.
  [[nodiscard]] uint32_t Low(ZoneIndex zone) const { return low_[zone]; }
  [[nodiscard]] uint32_t High(ZoneIndex zone) const { return high_[zone]; }

  // Once every zone has its Low() replicas of a partition, this many remain, at most one per zone.
  [[nodiscard]] uint32_t extras() const { return extras_; }

  // How many of a partition's holders, `placed`, exceed the Low() of their zone.
  [[nodiscard]] uint32_t ExtrasUsed(std::span<const MemberIndex> placed) const;

  [[nodiscard]] uint32_t ReplicasIn(ZoneIndex zone, std::span<const MemberIndex> placed) const;

  // How many of a partition's holders, `placed`, can stay without violating the zone rule.
  [[nodiscard]] uint32_t Keepable(std::span<const MemberIndex> placed) const;

 private:
  const MemberTable& members_;
  uint32_t replicas_;
  uint32_t extras_ = 0;
  std::vector<uint32_t> low_;
  std::vector<uint32_t> high_;
};

}  // namespace kvd::ring
