#include "server/topology/reconciler.h"

#include <algorithm>
#include <utility>

namespace kvd::topology {
namespace {

// A group that is ready to add learners, each of which needs a copy of the group's data.
struct Candidate {
  const GroupReport* report;
  GroupChange change;
  size_t live_voters = 0;
};

// How much of a slot one transfer of this group fills. A full slot counts as kBytesPerPlace.
uint64_t ShareOf(const GroupReport& report) {
  return std::clamp(report.bytes, kLeastOfAPlace, kBytesPerPlace);
}

class Pass {
 public:
  Pass(const Reports& reports, const std::set<NodeId>& silent, const ReconcilerLimits& limits,
       const Health& health)
      : reports_(reports), silent_(silent), limits_(limits), health_(health) {}

  void Consider(PartitionId partition, const std::vector<raft::ReplicaDescriptor>& desired) {
    const GroupReport* report = reports_.Of(partition);
    if (report == nullptr) return Wait(partition, {Obstacle::Why::kNoReport});
    GroupChange change = NextChange(desired, *report, silent_, limits_.caught_up, health_);
    done_.places += change.transfers * ShareOf(*report);
    if (change.as_desired) return;
    if (change.obstacle) return Wait(partition, *change.obstacle);
    if (change.step) return Ask(*std::move(change.step));
    const auto lives = [&](const raft::ReplicaDescriptor& voter) {
      return report->IsActive(voter.id);
    };
    const auto live = std::ranges::count_if(report->configuration.voters, lives);
    candidates_.push_back({report, std::move(change), static_cast<size_t>(live)});
  }

  // Starts transfers, first for the groups with the fewest live voters; ties keep a stable order.
  Reconciliation Finish() {
    std::ranges::stable_sort(candidates_, {}, &Candidate::live_voters);
    for (const Candidate& candidate : candidates_) Begin(candidate);
    return std::move(done_);
  }

 private:
  void Wait(PartitionId partition, Obstacle obstacle) {
    done_.obstacles.emplace(partition, obstacle);
  }

  void Ask(Step step) {
    if (done_.steps.size() >= limits_.steps) return Wait(step.partition, {Obstacle::Why::kTurn});
    Wait(step.partition, {Obstacle::Why::kAsked});
    done_.steps.push_back(std::move(step));
  }

  void Begin(const Candidate& candidate) {
    const GroupReport& report = *candidate.report;
    size_t count = 0;
    while (count < candidate.change.newcomers.size() &&
           done_.places < limits_.transfers * kBytesPerPlace && done_.bytes < limits_.bytes &&
           done_.steps.size() < limits_.steps) {
      ++count;
      done_.places += ShareOf(report);
      done_.bytes += report.bytes;
    }
    if (count > 0) return Ask(AddLearners(report, candidate.change, count));
    const bool is_spent = done_.bytes >= limits_.bytes;
    Wait(report.partition, {is_spent ? Obstacle::Why::kRate : Obstacle::Why::kTurn});
  }

  const Reports& reports_;
  const std::set<NodeId>& silent_;
  const ReconcilerLimits& limits_;
  const Health& health_;
  std::vector<Candidate> candidates_;
  Reconciliation done_;
};

}  // namespace

Reconciliation Reconcile(const Topology& topology, const Reports& reports,
                         const std::set<NodeId>& silent, const ReconcilerLimits& limits,
                         const Health& health) {
  Pass pass(reports, silent, limits, health);
  pass.Consider(kSystemPartition, topology.system_voters);
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    pass.Consider(PartitionId{p}, topology.ring[p]);
  }
  return pass.Finish();
}

}  // namespace kvd::topology
