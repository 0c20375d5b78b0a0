#include "server/topology/plan.h"

#include <utility>

#include "server/ring/moves.h"
#include "server/topology/desired_placement.h"

namespace kvd::topology {
namespace {

std::map<NodeId, ring::RingLoad> LoadsOf(const Topology& topology) {
  std::map<NodeId, ring::RingLoad> loads;
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    const std::vector<NodeId> nodes = topology.OwnerOrder(PartitionId{p});
    for (const NodeId node : nodes) ++loads[node].replicas;
    ++loads[nodes.front()].owned;
  }
  return loads;
}

}  // namespace

Plan MakePlan(const Topology& before, const Topology& after,
              const std::map<PartitionId, uint64_t>& sizes) {
  const ring::Ring from = RingOf(before);
  const ring::Ring to = RingOf(after);
  Plan plan;
  std::map<std::pair<std::optional<NodeId>, NodeId>, Transfer> transfers;
  for (const ring::Move& move : ring::Moves(from, to)) {
    const auto size = sizes.find(move.partition);
    const uint64_t bytes = size != sizes.end() ? size->second : 0;
    for (size_t i = 0; i < move.added.size(); ++i) {
      const bool replaces = i < move.removed.size();
      const auto giver = replaces ? std::optional(move.removed[i]) : std::nullopt;
      Transfer& transfer = transfers[{giver, move.added[i]}];
      transfer.from = giver;
      transfer.to = move.added[i];
      ++transfer.copies;
      transfer.bytes += bytes;
      ++plan.copies;
      plan.bytes += bytes;
      plan.bytes_to_take[move.added[i]] += bytes;
    }
  }
  for (const auto& [nodes, transfer] : transfers) plan.transfers.push_back(transfer);
  plan.minimum_copies = ring::MinimumMoves(from, Placeable(after), after.replication);
  plan.loads_before = LoadsOf(before);
  plan.loads_after = LoadsOf(after);
  plan.fullest_before = from.FullestByReplicas(Placeable(before).size());
  plan.fullest_after = to.FullestByReplicas(Placeable(after).size());
  plan.exposures_before = ExposuresOf(before);
  Topology finished = after;
  finished.jobs.clear();  // New replicas count only once their job has ended.
  plan.exposures_after = ExposuresOf(finished);
  return plan;
}

}  // namespace kvd::topology
