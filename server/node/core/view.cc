#include "server/node/core/view.h"

#include <algorithm>
#include <array>
#include <map>

namespace kvd::node {
namespace {

// The first shard hears all heartbeats, but another one may hear of its owner, and of its lag,
// earlier.
raft::Lag Worst(const raft::Lag& a, const raft::Lag& b) {
  return {.entries = std::max(a.entries, b.entries),
          .snapshots = std::max(a.snapshots, b.snapshots),
          .probed = std::max(a.probed, b.probed),
          .bytes = std::max(a.bytes, b.bytes)};
}

void NumberDigests(std::vector<NodeView>& nodes, uint64_t Configured::*digest,
                   uint32_t NodeView::*variant) {
  std::map<uint64_t, uint32_t> numbers;
  for (NodeView& node : nodes) {
    if (node.state != NodeState::kUp || !node.load || node.load->configured.*digest == 0) continue;
    const auto next = static_cast<uint32_t>(numbers.size() + 1);
    node.*variant = numbers.try_emplace(node.load->configured.*digest, next).first->second;
  }
}

bool IsOutnumbered(const NodeView& node, const std::vector<NodeView>& nodes,
                   uint32_t NodeView::*variant) {
  if (node.*variant == 0) return false;
  std::map<uint32_t, size_t> counts;
  for (const NodeView& each : nodes) ++counts[each.*variant];
  const size_t alike = counts[node.*variant];
  counts.erase(node.*variant);
  counts.erase(0);
  return std::ranges::any_of(counts, [&](const auto& other) { return other.second >= alike; });
}

}  // namespace

std::string_view NameOf(NodeState state) {
  constexpr std::array<std::string_view, kNodeStates> kNames = {"up", "suspect", "down", "joining",
                                                                "draining"};
  return kNames.at(static_cast<size_t>(state));
}

void NumberVariants(std::vector<NodeView>& nodes) {
  NumberDigests(nodes, &Configured::rules_digest, &NodeView::rules_variant);
  NumberDigests(nodes, &Configured::users_digest, &NodeView::users_variant);
}

bool HasOtherAccess(const NodeView& node, const std::vector<NodeView>& nodes) {
  return IsOutnumbered(node, nodes, &NodeView::rules_variant) ||
         IsOutnumbered(node, nodes, &NodeView::users_variant);
}

void Merge(ClusterView& first, const ClusterView& other) {
  first.leaderless += other.leaderless;
  first.leaderless_elsewhere += other.leaderless_elsewhere;
  first.replicas += other.replicas;
  first.missing += other.missing;
  first.weakened += other.weakened;
  first.settling = first.settling || other.settling;
  for (NodeView& node : first.nodes) {
    if (node.card.uuid != first.self.uuid || !node.load) continue;
    node.load->standby_revision = std::min(node.load->standby_revision, other.standby_revision);
  }
  if (other.epoch != first.epoch) return;
  for (size_t i = 0; i < first.nodes.size(); ++i) {
    NodeView& to = first.nodes[i];
    const NodeView& from = other.nodes[i];
    to.owned += from.owned;
    // The load of other nodes already covers all their shards.
    const bool is_self = to.card.uuid == first.self.uuid;
    if (!is_self || !to.load || !from.load) continue;
    to.load->keys += from.load->keys;
    to.load->largest = std::max(to.load->largest, from.load->largest);
    to.load->lag = Worst(to.load->lag, from.load->lag);
    to.load->locks.Add(from.load->locks);
    to.load->damage.Add(from.load->damage);
    to.load->disk_stalled = to.load->disk_stalled || from.load->disk_stalled;
    if (to.load->stall_cause.empty()) to.load->stall_cause = from.load->stall_cause;
  }
}

void Merge(RingView& first, const RingView& other, const Shard& of) {
  Merge(first.cluster, other.cluster);
  if (other.cluster.epoch != first.cluster.epoch) return;
  for (uint32_t p = 0; p < first.partitions.size(); ++p) {
    if (of.Holds(PartitionId{p})) first.partitions[p] = other.partitions[p];
  }
}

}  // namespace kvd::node
