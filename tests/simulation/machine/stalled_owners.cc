#include "tests/simulation/machine/stalled_owners.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/node/replicas/replicas.h"

namespace kvd::simulation {
namespace {

// Long enough for the node to notice the stall and to hand its partitions over.
constexpr Duration kStagedHang = std::chrono::seconds(6);

std::vector<Index> OpenVotes(const partition::StateMachines& machines, PartitionId partition) {
  std::vector<Index> votes;
  if (const partition::SharedTransactions open = machines.transactions(partition)) {
    for (const auto& [vote, intent] : open->intents) votes.push_back(vote);
  }
  return votes;
}

bool ReportsStalledApplier(const node::ClusterView& view) {
  return std::ranges::any_of(view.nodes, [&](const node::NodeView& each) {
    return each.card.uuid == view.self.uuid && each.load &&
           each.load->stall_cause == DescribeStall(node::Stall::kApplier);
  });
}

}  // namespace

void StalledOwners::Stepped(HostId host, const node::Node& node, Instant now,
                            const partition::StateMachines& machines, Hang& applier) {
  // Other runs are spared the work, because no test asks them for this scenario.
  if (!swarm_.stalls_owner_of_intents || node.replicas() == nullptr) return;
  for (const auto& [partition, local] : node.replicas()->all()) {
    Replica& known = replicas_[host][partition];
    const bool is_ready_owner = local.Reigns();
    if (is_ready_owner && !has_struck_ && !network_.is_calm() &&
        !OpenVotes(machines, partition).empty()) {
      world_.Trace("nemesis",
                   fmt::format("the applier of partition {}'s owner hangs, and errands are lost",
                               partition.value));
      has_struck_ = true;
      applier.LastFor(kStagedHang);
    }
    if (std::exchange(known.was_ready_owner, is_ready_owner) == is_ready_owner) continue;
    const std::vector<Index> before = std::exchange(known.intents, {});
    if (!is_ready_owner && applier.lasts() && ReportsStalledApplier(node.ViewCluster(now))) {
      known.intents = OpenVotes(machines, partition);
    } else if (!before.empty() && before == OpenVotes(machines, partition)) {
      ++tally_[Count::kStalledOwnerReturns];
    }
  }
}

}  // namespace kvd::simulation
