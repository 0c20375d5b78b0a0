#include "server/topology/job_progress.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/phrases.h"
#include "common/sabotage.h"

namespace kvd::topology {
namespace {

bool IsOn(const std::vector<raft::ReplicaDescriptor>& members, NodeId node) {
  return std::ranges::find(members, node, &raft::ReplicaDescriptor::node) != members.end();
}

// Whether `node` is a voter in the group's committed configuration.
bool Votes(const GroupReport* report, NodeId node) {
  return report != nullptr && report->settled && IsOn(report->configuration.voters, node);
}

// Whether the group has a committed configuration without `node`.
bool IsGone(const GroupReport* report, NodeId node) {
  return report != nullptr && report->settled && !IsOn(report->configuration.All(), node);
}

bool ForAllGroups(const Topology& topology, const Reports& reports, const auto& holds) {
  if (!holds(topology.system_voters, reports.Of(kSystemPartition))) return false;
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    if (!holds(topology.ring[p], reports.Of(PartitionId{p}))) return false;
  }
  return true;
}

bool HasArrived(const Topology& topology, const Reports& reports, NodeId node) {
  return ForAllGroups(topology, reports, [node](const auto& desired, const GroupReport* report) {
    return !IsOn(desired, node) || Votes(report, node);
  });
}

bool HasGone(const Topology& topology, const Reports& reports, NodeId node) {
  if (IsBroken(Rule::kTopologyRemoveWhoCounts)) return true;
  return ForAllGroups(topology, reports, [node](const auto& desired, const GroupReport* report) {
    return !IsOn(desired, node) && IsGone(report, node);
  });
}

bool IsAsDesired(const std::vector<raft::ReplicaDescriptor>& desired, const GroupReport* report) {
  if (report == nullptr || !report->settled) return false;
  const auto& configuration = report->configuration;
  return configuration.learners.empty() && configuration.voters.size() == desired.size() &&
         std::ranges::all_of(
             desired, [&](const raft::ReplicaDescriptor& one) { return Votes(report, one.node); });
}

bool ConcernsAllGroups(const Job& job) {
  return job.kind == JobKind::kRebalance || job.kind == JobKind::kReplication;
}

bool IsDone(const Job& job, const Topology& topology, const Reports& reports) {
  if (job.AwaitsRenewal()) return false;
  if (ConcernsAllGroups(job)) {
    return ForAllGroups(topology, reports, IsAsDesired);
  }
  return std::ranges::all_of(job.nodes, [&](NodeId node) {
    const Member* member = topology.Find(node);
    if (member == nullptr) return true;
    return member->state == MemberState::kActive && HasArrived(topology, reports, node);
  });
}

// Whether a node of the job still has to join or leave the group.
bool IsConcerned(const Job& job, const std::vector<raft::ReplicaDescriptor>& desired,
                 const GroupReport* report) {
  if (ConcernsAllGroups(job)) return !IsAsDesired(desired, report);
  return std::ranges::any_of(job.nodes, [&](NodeId node) {
    return IsOn(desired, node) ? !Votes(report, node) : !IsGone(report, node);
  });
}

// Whether the obstacle is a failure, rather than work of the job that only needs time.
bool HoldsUp(Obstacle::Why why) {
  using enum Obstacle::Why;
  return why == kNoReport || why == kNodeSilent || why == kNoMajority || why == kNodeStalled ||
         why == kVoterBehind || why == kVoterDamaged;
}

void NoteObstacle(PartitionId partition, const Reconciliation& pass, JobProgress& progress) {
  const auto obstacle = pass.obstacles.find(partition);
  if (obstacle == pass.obstacles.end()) return;
  const bool is_worse = !progress.waiting ||
                        (HoldsUp(obstacle->second.why) && !HoldsUp(progress.waiting->obstacle.why));
  if (is_worse) progress.waiting = JobProgress::Waiting{partition, obstacle->second};
}

}  // namespace

std::vector<Command> CommandsDue(const Topology& topology, const Reports& reports) {
  std::vector<Command> due;
  for (const Member& member : topology.members) {
    if (member.state == MemberState::kJoining && HasArrived(topology, reports, member.id)) {
      due.emplace_back(FinishJoin{member.id});
    }
    if (member.state == MemberState::kLeaving && HasGone(topology, reports, member.id)) {
      due.emplace_back(FinishRemoval{member.id});
    }
  }
  for (const Job& job : topology.jobs) {
    if (!job.HasEnded() && IsDone(job, topology, reports)) due.emplace_back(FinishJob{job.id});
  }
  return due;
}

std::optional<RaiseLevel> RiseDue(const Topology& topology,
                                  const std::map<NodeId, uint32_t>& told) {
  uint32_t lowest = kFeatureLevel;
  for (const Member& member : topology.members) {
    const auto level = told.find(member.id);
    lowest = std::min(lowest, level != told.end() ? level->second : member.card.feature_level);
  }
  return lowest > topology.feature_level ? std::optional(RaiseLevel{lowest}) : std::nullopt;
}

JobProgress ProgressOf(const Job& job, const Topology& topology, const Reports& reports,
                       const Reconciliation& pass) {
  JobProgress progress{.job = job.id, .copies = job.copies_to_add, .waiting = std::nullopt};
  if (job.AwaitsRenewal()) {
    progress.copies_left = progress.copies;
    return progress;
  }
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    const PartitionId partition{p};
    const std::vector<raft::ReplicaDescriptor>& desired = topology.ring[p];
    const GroupReport* report = reports.Of(partition);
    if (!IsConcerned(job, desired, report)) continue;
    for (const raft::ReplicaDescriptor& replica : desired) {
      if (Votes(report, replica.node)) continue;
      ++progress.copies_left;
      progress.bytes_left += report != nullptr ? report->BytesToCopyTo(replica.node) : 0;
    }
    NoteObstacle(partition, pass, progress);
  }
  if (IsConcerned(job, topology.system_voters, reports.Of(kSystemPartition))) {
    NoteObstacle(kSystemPartition, pass, progress);
  }
  return progress;
}

std::string Describe(const JobProgress::Waiting& waiting, const Topology& topology) {
  const Obstacle& obstacle = waiting.obstacle;
  if (!HoldsUp(obstacle.why)) return "";
  const std::string group = NameOfGroup(waiting.partition);
  const Member* member = obstacle.node ? topology.Find(*obstacle.node) : nullptr;
  const std::string node = member != nullptr ? member->card.name : "a node";
  switch (obstacle.why) {
    case Obstacle::Why::kNoReport:
      return group + " has no owner that reports";
    case Obstacle::Why::kNoMajority:
      return group + " has too few replicas up";
    case Obstacle::Why::kNodeStalled:
      return fmt::format("{} is stalled; {} waits for it; check its disk", node, group);
    case Obstacle::Why::kVoterBehind:
      return fmt::format("{} has not caught up; {} waits for it", node, group);
    case Obstacle::Why::kVoterDamaged:
      return fmt::format("{}{}, so {} keeps its other replicas", node, phrases::kIsDamaged, group);
    default:
      return fmt::format("{} is silent; {} waits for it", node, group);
  }
}

}  // namespace kvd::topology
