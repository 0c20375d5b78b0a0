#include "server/ring/replica_choice.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "common/check.h"
#include "server/ring/quotas.h"
#include "server/ring/reroute.h"

namespace kvd::ring {
namespace {

using Lists = std::vector<std::vector<MemberIndex>>;

// Returns the replicas of `before` that the zone rule lets stay. Given a choice, drops the replica
// of the member furthest above its quota, and a follower's before the owner's.
Lists Keep(const MemberTable& table, const ZoneRule& rule,
           std::span<const std::vector<MemberIndex>> before) {
  Lists kept(before.begin(), before.end());
  std::vector<uint32_t> held = CountHeld(table, before);
  const Quotas quotas(table, rule, static_cast<uint32_t>(before.size()), held);
  for (auto& list : kept) {
    while (rule.Keepable(list) < list.size()) {
      auto worst = list.end();
      for (auto it = list.begin(); it != list.end(); ++it) {
        std::vector<MemberIndex> rest = list;
        rest.erase(rest.begin() + (it - list.begin()));
        if (rule.Keepable(rest) < rule.Keepable(list)) continue;  // Dropping `*it` fixes nothing.
        const auto excess = [&](MemberIndex m) { return int64_t{held[m]} - int64_t{quotas.Of(m)}; };
        if (worst == list.end() || excess(*it) >= excess(*worst)) worst = it;
      }
      KVD_CHECK(worst != list.end(), "a list that breaks the rule has a replica too many");
      --held[*worst];
      list.erase(worst);
    }
  }
  return kept;
}

class ReplicaChoice {
 public:
  ReplicaChoice(const MemberTable& table, const ZoneRule& rule,
                std::span<const std::vector<MemberIndex>> before, const Lists& kept)
      : members_(table),
        before_(before),
        quotas_(Quotas(table, rule, static_cast<uint32_t>(before.size()), CountHeld(table, kept))),
        assignment_(table, rule, kept),
        reroute_(table, before, quotas_, assignment_),
        zone_spare_(table.zones()) {
    for (MemberIndex member = 0; member < members_.size(); ++member) {
      zone_spare_[members_.ZoneOf(member)] += SpareQuota(member);
    }
  }

  Lists Run() {
    for (MemberIndex member = 0; member < members_.size(); ++member) ReturnReplicas(member);
    for (MemberIndex member = 0; member < members_.size(); ++member) HandOver(member);
    for (uint32_t partition = 0; partition < assignment_.partitions(); ++partition) Fill(partition);
    for (MemberIndex member = 0; member < members_.size(); ++member) {
      while (Excess(member) > 0) reroute_.Relieve(member);
    }
    for (uint32_t partition = 0; partition < assignment_.partitions(); ++partition) {
      while (!assignment_.IsComplete(partition)) reroute_.Complete(partition);
    }
    Lists lists(assignment_.partitions());
    for (uint32_t partition = 0; partition < assignment_.partitions(); ++partition) {
      const auto holders = assignment_.HoldersOf(partition);
      lists[partition].assign(holders.begin(), holders.end());
    }
    return lists;
  }

 private:
  [[nodiscard]] uint32_t SpareQuota(MemberIndex member) const {
    const uint32_t count = assignment_.CountOf(member);
    return count < quotas_.Of(member) ? quotas_.Of(member) - count : 0;
  }
  [[nodiscard]] uint32_t Excess(MemberIndex member) const {
    const uint32_t count = assignment_.CountOf(member);
    return count > quotas_.Of(member) ? count - quotas_.Of(member) : 0;
  }
  [[nodiscard]] bool HadBefore(uint32_t partition, MemberIndex member) const {
    const auto& list = before_[partition];
    return std::find(list.begin(), list.end(), member) != list.end();
  }

  void Take(uint32_t partition, MemberIndex member) {
    assignment_.Add(partition, member);
    --zone_spare_[members_.ZoneOf(member)];
  }

  void TakeOver(uint32_t partition, MemberIndex from, MemberIndex to) {
    assignment_.Exchange(partition, from, to);
    --zone_spare_[members_.ZoneOf(to)];
  }

  // Moves replicas that `from` holds beyond its quota to members that held the same partition in
  // the previous ring. Those members still have the data, so nothing is copied.
  void ReturnReplicas(MemberIndex from) {
    if (Excess(from) == 0) return;
    const std::vector<uint32_t> held(assignment_.HeldBy(from).begin(),
                                     assignment_.HeldBy(from).end());
    for (const uint32_t partition : held) {
      for (const MemberIndex to : before_[partition]) {
        if (Excess(from) == 0) return;
        if (SpareQuota(to) == 0 || !assignment_.Exchangeable(partition, from, to)) continue;
        TakeOver(partition, from, to);
        break;
      }
    }
  }

  void HandOver(MemberIndex from) {
    if (Excess(from) == 0) return;
    std::vector<MemberIndex> takers;
    for (MemberIndex member = 0; member < members_.size(); ++member) {
      if (SpareQuota(member) > 0) takers.push_back(member);
    }
    for (const uint32_t partition : OrderToGive(from)) {
      if (Excess(from) == 0) return;
      const auto to = Best(partition, takers, [&](MemberIndex member) {
        return assignment_.Exchangeable(partition, from, member);
      });
      if (to) TakeOver(partition, from, *to);
    }
  }

  // The order in which `from` gives up its replicas. Partitions that it owns come last, so that
  // their owner need not change. Otherwise it starts with the partitions that it shares with the
  // node it shares most with (see Companion()), so that no two nodes have too many in common.
  [[nodiscard]] std::vector<uint32_t> OrderToGive(MemberIndex from) const {
    std::vector<std::tuple<uint64_t, uint32_t>> scattered;
    for (const uint32_t partition : assignment_.HeldBy(from)) {
      scattered.emplace_back(members_.Scatter(partition, from), partition);
    }
    std::sort(scattered.begin(), scattered.end());
    std::vector<uint32_t> shared(members_.size());
    std::vector<std::tuple<bool, uint32_t, uint64_t, uint32_t>> order;
    for (const auto& [scatter, partition] : scattered) {
      const auto& list = before_[partition];
      const bool owned = !list.empty() && list.front() == from;
      const uint32_t nth = ++shared[Companion(partition, from)];
      order.emplace_back(owned, ~nth, scatter, partition);
    }
    std::sort(order.begin(), order.end());
    std::vector<uint32_t> partitions;
    for (const auto& entry : order) partitions.push_back(std::get<3>(entry));
    return partitions;
  }

  // The first holder of `partition` in the previous ring other than `member`; else `member` itself.
  [[nodiscard]] MemberIndex Companion(uint32_t partition, MemberIndex member) const {
    for (const MemberIndex other : before_[partition]) {
      if (other != member) return other;
    }
    return member;
  }

  // Adds holders to `partition` from members below their quota, as far as possible.
  void Fill(uint32_t partition) {
    while (!assignment_.IsComplete(partition)) {
      const auto member = BestInBestZone(partition);
      if (!member) return;
      Take(partition, *member);
    }
  }

  // Picks a new holder of `partition` from the zone with the most unfilled quota. This is the
  // greedy order of Gale and Ryser (1957) for filling a 0/1 matrix with given row and column sums.
  [[nodiscard]] std::optional<MemberIndex> BestInBestZone(uint32_t partition) const {
    std::optional<MemberIndex> best;
    uint64_t best_spare = 1;
    for (ZoneIndex zone = 0; zone < members_.zones(); ++zone) {
      if (zone_spare_[zone] < best_spare || !assignment_.AdmitsZone(partition, zone)) continue;
      const auto member = Best(partition, members_.MembersOf(zone), [&](MemberIndex candidate) {
        return !assignment_.Holds(partition, candidate);
      });
      if (!member) continue;
      if (best && zone_spare_[zone] == best_spare && !Suits(partition, *member, *best)) continue;
      best = member;
      best_spare = zone_spare_[zone];
    }
    return best;
  }

  // The allowed candidate that is furthest below its quota. Suitability breaks ties.
  template <typename Allowed>
  [[nodiscard]] std::optional<MemberIndex> Best(uint32_t partition,
                                                std::span<const MemberIndex> candidates,
                                                const Allowed& allowed) const {
    std::optional<MemberIndex> best;
    uint32_t best_spare = 1;
    Suitability best_suits;
    for (const MemberIndex member : candidates) {
      const uint32_t spare = SpareQuota(member);
      if (spare < best_spare || !allowed(member)) continue;
      const Suitability suits = SuitabilityOf(partition, member);
      const bool better = !best || spare > best_spare || suits < best_suits ||
                          (suits == best_suits && ScattersBefore(partition, member, *best));
      if (!better) continue;
      best = member;
      best_spare = spare;
      best_suits = suits;
    }
    return best;
  }

  // How well a member suits a partition; lower is better. The first field is false if the member
  // held the partition in the previous ring. The second counts the partitions that the member
  // already shares with the partition's holders.
  using Suitability = std::pair<bool, uint64_t>;
  [[nodiscard]] Suitability SuitabilityOf(uint32_t partition, MemberIndex member) const {
    return {!HadBefore(partition, member), assignment_.Acquaintance(partition, member)};
  }

  // Whether `a` precedes `b` in a pseudo-random order that differs for every partition.
  [[nodiscard]] bool ScattersBefore(uint32_t partition, MemberIndex a, MemberIndex b) const {
    return members_.Scatter(partition, a) < members_.Scatter(partition, b);
  }

  // True if `a` is preferable to `b`, given that both are equally far below their quota.
  [[nodiscard]] bool Suits(uint32_t partition, MemberIndex a, MemberIndex b) const {
    const Suitability suits_a = SuitabilityOf(partition, a);
    const Suitability suits_b = SuitabilityOf(partition, b);
    return suits_a == suits_b ? ScattersBefore(partition, a, b) : suits_a < suits_b;
  }

  const MemberTable& members_;
  std::span<const std::vector<MemberIndex>> before_;
  Quotas quotas_;
  Assignment assignment_;
  Reroute reroute_;
  std::vector<uint64_t> zone_spare_;  // For each zone, the unfilled quota of its members.
};

}  // namespace

Lists ChooseReplicas(const MemberTable& table, const ZoneRule& rule,
                     std::span<const std::vector<MemberIndex>> before) {
  const Lists kept = Keep(table, rule, before);
  return ReplicaChoice(table, rule, before, kept).Run();
}

}  // namespace kvd::ring
