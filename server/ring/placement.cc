#include "server/ring/placement.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/check.h"
#include "server/ring/even_choice.h"
#include "server/ring/member_table.h"
#include "server/ring/replica_choice.h"
#include "server/ring/zone_rule.h"

namespace kvd::ring {
namespace {

using Lists = std::vector<std::vector<MemberIndex>>;

// Sorts each partition's replicas into a pseudo-random order, independent of the input order.
void Scatter(const MemberTable& table, Lists& replicas) {
  for (uint32_t partition = 0; partition < replicas.size(); ++partition) {
    std::sort(replicas[partition].begin(), replicas[partition].end(),
              [&](MemberIndex a, MemberIndex b) {
                return std::pair(table.Scatter(partition, a), a) <
                       std::pair(table.Scatter(partition, b), b);
              });
  }
}

// Moves `chosen` to position `place`. Earlier positions are unchanged.
void BringForward(std::vector<MemberIndex>& replicas, size_t place, MemberIndex chosen) {
  const auto first = replicas.begin() + static_cast<std::ptrdiff_t>(place);
  std::rotate(first, std::find(first, replicas.end(), chosen),
              std::find(first, replicas.end(), chosen) + 1);
}

// Chooses each partition's owner (its preferred leader) from its replicas. The previous owner,
// given in `before`, is kept if it still has a replica and the balance between nodes allows it.
std::vector<MemberIndex> ChooseOwners(const MemberTable& table, const Lists& replicas,
                                      const std::vector<std::optional<MemberIndex>>& before) {
  EvenChoice choice{.options = replicas,
                    .chosen = std::vector<std::optional<MemberIndex>>(replicas.size()),
                    .load = std::vector<uint32_t>(table.size())};
  for (uint32_t partition = 0; partition < replicas.size(); ++partition) {
    const auto& options = replicas[partition];
    const auto& owner = before[partition];
    if (owner && std::find(options.begin(), options.end(), *owner) != options.end()) {
      choice.chosen[partition] = owner;
    }
  }
  return ChooseEvenly(std::move(choice));
}

// `partitions` all have the same owner. For each, chooses the replica that takes over if that owner
// fails and puts it second in the list, such that the nodes' loads would stay even.
void ChooseNextOwners(std::span<const uint32_t> partitions, const std::vector<uint32_t>& owned,
                      Lists& replicas) {
  EvenChoice choice{.options = {},
                    .chosen = std::vector<std::optional<MemberIndex>>(partitions.size()),
                    .load = owned};
  for (const uint32_t partition : partitions) {
    choice.options.emplace_back(replicas[partition].begin() + 1, replicas[partition].end());
  }
  const std::vector<MemberIndex> next = ChooseEvenly(std::move(choice));
  for (size_t i = 0; i < partitions.size(); ++i) BringForward(replicas[partitions[i]], 1, next[i]);
}

void Order(const MemberTable& table, const std::vector<std::optional<MemberIndex>>& owners_before,
           Lists& replicas) {
  Scatter(table, replicas);
  const std::vector<MemberIndex> owners = ChooseOwners(table, replicas, owners_before);
  std::vector<uint32_t> owned(table.size());
  std::vector<std::vector<uint32_t>> owned_by(table.size());
  for (uint32_t partition = 0; partition < replicas.size(); ++partition) {
    BringForward(replicas[partition], 0, owners[partition]);
    ++owned[owners[partition]];
    owned_by[owners[partition]].push_back(partition);
  }
  if (replicas.front().size() == 1) return;
  for (const auto& partitions : owned_by) ChooseNextOwners(partitions, owned, replicas);
}

Ring Finish(const MemberTable& table, const Lists& replicas) {
  std::vector<std::vector<NodeId>> lists(replicas.size());
  for (uint32_t partition = 0; partition < replicas.size(); ++partition) {
    for (const MemberIndex member : replicas[partition]) {
      lists[partition].push_back(table.IdOf(member));
    }
  }
  StatusOr<Ring> ring = Ring::FromLists(lists);
  KVD_CHECK(ring.ok(), Message(ring.status()));
  return *std::move(ring);
}

Ring Arrange(const MemberTable& table, const Lists& before,
             const std::vector<std::optional<MemberIndex>>& owners_before, uint32_t replication) {
  KVD_CHECK_OP(>=, replication, 1U);
  const ZoneRule rule(table, std::min(replication, table.size()));
  Lists replicas = ChooseReplicas(table, rule, before);
  Order(table, owners_before, replicas);
  return Finish(table, replicas);
}

}  // namespace

Ring Place(std::span<const RingMember> members, uint32_t partitions, uint32_t replication) {
  KVD_CHECK(std::has_single_bit(partitions), "the number of partitions is a power of two");
  return Arrange(MemberTable(members), Lists(partitions),
                 std::vector<std::optional<MemberIndex>>(partitions), replication);
}

Ring Rebalance(const Ring& previous, std::span<const RingMember> members, uint32_t replication) {
  const MemberTable table(members);
  std::vector<std::optional<MemberIndex>> owners;
  for (uint32_t partition = 0; partition < previous.partitions(); ++partition) {
    owners.push_back(table.Find(previous.Owner(PartitionId{partition})));
  }
  return Arrange(table, Survivors(table, previous), owners, replication);
}

}  // namespace kvd::ring
