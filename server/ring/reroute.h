// Places a replica when no direct choice is left, because every node below its quota already holds
// the partition or is in a full zone. A third node then takes the replica and passes on one of its
// own. This is an alternating path, as in maximum matching. Such a path always exists, because the
// quotas of quotas.h can be met.
//
// A path may also end at a full member, if a member below its quota can cede it a unit of quota.
// The search picks the cheapest path, where each replica added to or removed from the previous ring
// costs 1. It thus prefers a replica that has to move anyway over one that could stay.
//
// Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <optional>
#include <queue>
#include <span>
#include <tuple>
#include <vector>

#include "server/ring/assignment.h"
#include "server/ring/quotas.h"

namespace kvd::ring {

class Reroute {
 public:
  // `before` lists each partition's previous holders. All arguments must outlive this object.
  Reroute(const MemberTable& table, std::span<const std::vector<MemberIndex>> before,
          Quotas& quotas, Assignment& assignment);

  // Reduces by one the excess of `member` over its quota. If possible, raises its quota at the
  // expense of a member with quota to spare. Otherwise passes replicas along a chain of members, of
  // which only the last gains one. REQUIRES: `member` holds more than its quota.
  void Relieve(MemberIndex member);

  // Adds one replica to `partition`, moving other replicas to make room if necessary. REQUIRES:
  // `partition` has too few replicas.
  void Complete(uint32_t partition);

 private:
  // One step of a path: a member takes over the replica of `partition` that `from` holds. If `from`
  // is nullopt, the member gets a replica that the partition was missing.
  struct Step {
    uint32_t cost;
    uint32_t partition = 0;
    std::optional<MemberIndex> from = std::nullopt;
  };

  void Clear();
  void Reach(MemberIndex member, const Step& step);
  void ExpandMember(MemberIndex member);
  void ExpandZone(ZoneIndex zone, const Step& step);
  void FollowToSpareQuota();
  [[nodiscard]] bool HasSpareQuota(MemberIndex member) const;
  bool BorrowQuota(MemberIndex member);
  void Apply(MemberIndex last);
  [[nodiscard]] bool HadBefore(uint32_t partition, MemberIndex member) const;

  const MemberTable& members_;
  std::span<const std::vector<MemberIndex>> before_;
  Quotas& quotas_;
  Assignment& assignment_;

  // The state of one search. `root_` is the member passed to Relieve(), if any. `reached_` has the
  // cheapest known step to each member. `freed_` has, for each partition, the lowest cost at which
  // the search has tried moving one of its replicas to another zone.
  std::optional<MemberIndex> root_;
  std::vector<std::optional<Step>> reached_;
  std::vector<std::optional<uint32_t>> freed_;
  // The members still to explore, cheapest first. At equal cost, those below their quota are first.
  using Entry = std::tuple<uint32_t, bool, MemberIndex>;
  std::priority_queue<Entry, std::vector<Entry>, std::greater<>> frontier_;
};

}  // namespace kvd::ring
