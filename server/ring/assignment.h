// A ring under construction: which members hold which partition, unordered and possibly incomplete.
// It never violates the ZoneRule, so it can always be completed.
//
// Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "server/ring/zone_rule.h"

namespace kvd::ring {

class Assignment {
 public:
  // `kept` lists, for each partition, the members that hold it initially. REQUIRES: each list
  // satisfies `rule`. `table` and `rule` outlive the assignment.
  Assignment(const MemberTable& table, const ZoneRule& rule,
             std::span<const std::vector<MemberIndex>> kept);

  // REQUIRES: Admits(partition, member).
  void Add(uint32_t partition, MemberIndex member);

  // REQUIRES: Holds(partition, from) and Exchangeable(partition, from, to).
  void Exchange(uint32_t partition, MemberIndex from, MemberIndex to);

  [[nodiscard]] uint32_t partitions() const { return static_cast<uint32_t>(holders_.size()); }
  [[nodiscard]] std::span<const MemberIndex> HoldersOf(uint32_t partition) const {
    return holders_[partition];
  }
  [[nodiscard]] std::span<const uint32_t> HeldBy(MemberIndex member) const { return held_[member]; }
  [[nodiscard]] uint32_t CountOf(MemberIndex member) const {
    return static_cast<uint32_t>(held_[member].size());
  }
  [[nodiscard]] bool Holds(uint32_t partition, MemberIndex member) const;
  [[nodiscard]] bool IsComplete(uint32_t partition) const;

  [[nodiscard]] bool Admits(uint32_t partition, MemberIndex member) const;

  // True if `partition` may get a replica in `zone` without giving up another replica.
  [[nodiscard]] bool AdmitsZone(uint32_t partition, ZoneIndex zone) const;

  // True if `to` may take over the replica that `from` holds.
  [[nodiscard]] bool Exchangeable(uint32_t partition, MemberIndex from, MemberIndex to) const;

  // True if the zone rule lets a replica of `partition` move out of `zone`, or into it.
  [[nodiscard]] bool CanLeaveZone(uint32_t partition, ZoneIndex zone) const;
  [[nodiscard]] bool CanEnterZone(uint32_t partition, ZoneIndex zone) const;

  // For each holder of `partition`, counts the partitions that both it and `member` hold, and
  // returns the sum. Preferring a low sum spreads the load of a failed node over more nodes.
  [[nodiscard]] uint64_t Acquaintance(uint32_t partition, MemberIndex member) const;

 private:
  void Remove(uint32_t partition, MemberIndex member);
  uint32_t& Shared(MemberIndex a, MemberIndex b) {
    return shared_[size_t{a} * members_.size() + b];
  }

  const MemberTable& members_;
  const ZoneRule& rule_;
  std::vector<std::vector<MemberIndex>> holders_;  // For each partition, the members that hold it.
  std::vector<std::vector<uint32_t>> held_;        // For each member, the partitions that it holds.
  // For each pair of members, the number of partitions that both hold.
  std::vector<uint32_t> shared_;
};

}  // namespace kvd::ring
