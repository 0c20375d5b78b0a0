#include "server/ring/moves.h"

#include <algorithm>

#include "common/check.h"
#include "server/ring/member_table.h"
#include "server/ring/quotas.h"
#include "server/ring/zone_rule.h"

namespace kvd::ring {
namespace {

std::vector<NodeId> Sorted(std::span<const NodeId> nodes) {
  std::vector<NodeId> sorted(nodes.begin(), nodes.end());
  std::sort(sorted.begin(), sorted.end());
  return sorted;
}

Move MoveOf(PartitionId partition, const Ring& from, const Ring& to) {
  Move move{.partition = partition, .added = {}, .removed = {}};
  const std::vector<NodeId> before = Sorted(from.Replicas(partition));
  const std::vector<NodeId> after = Sorted(to.Replicas(partition));
  std::set_difference(after.begin(), after.end(), before.begin(), before.end(),
                      std::back_inserter(move.added));
  std::set_difference(before.begin(), before.end(), after.begin(), after.end(),
                      std::back_inserter(move.removed));
  return move;
}

}  // namespace

std::vector<Move> Moves(const Ring& from, const Ring& to) {
  KVD_CHECK_OP(==, from.partitions(), to.partitions());
  std::vector<Move> moves;
  for (uint32_t partition = 0; partition < from.partitions(); ++partition) {
    Move move = MoveOf(PartitionId{partition}, from, to);
    if (move.added.empty() && move.removed.empty()) continue;
    moves.push_back(std::move(move));
  }
  return moves;
}

uint64_t MinimumMoves(const Ring& previous, std::span<const RingMember> members,
                      uint32_t replication) {
  const MemberTable table(members);
  const ZoneRule rule(table, std::min(replication, table.size()));
  const auto survivors = Survivors(table, previous);
  const std::vector<uint32_t> held = CountHeld(table, survivors);
  const Quotas quotas(table, rule, previous.partitions(), held);
  uint64_t within_shares = 0;
  for (MemberIndex member = 0; member < table.size(); ++member) {
    within_shares += std::min(held[member], quotas.Of(member));
  }
  uint64_t within_zones = 0;
  for (const auto& list : survivors) within_zones += rule.Keepable(list);
  return uint64_t{rule.replicas()} * previous.partitions() - std::min(within_shares, within_zones);
}

}  // namespace kvd::ring
