#include "server/node/replicas/group_members.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "server/topology/group_change.h"

namespace kvd::node {
namespace {

bool IsIn(const std::vector<raft::ReplicaDescriptor>& members, ReplicaId id) {
  return std::ranges::find(members, id, &raft::ReplicaDescriptor::id) != members.end();
}

// Whether `step` meets the preconditions of ProposeChange(), with at most one replica per node.
bool IsWellFormed(const Step& step, const raft::Configuration& present) {
  if (step.voters.empty()) return false;
  std::set<ReplicaId> ids;
  std::set<NodeId> nodes;
  for (const auto* members : {&step.voters, &step.learners}) {
    for (const raft::ReplicaDescriptor& member : *members) {
      if (member.id == ReplicaId{} || member.node == NodeId{}) return false;
      if (!ids.insert(member.id).second || !nodes.insert(member.node).second) return false;
      const raft::ReplicaDescriptor* before = present.Find(member.id);
      if (before != nullptr && before->node != member.node) return false;
    }
  }
  return std::ranges::none_of(step.learners, [&](const raft::ReplicaDescriptor& learner) {
    return present.IsVoter(learner.id);
  });
}

StepRefused ReasonOf(raft::Replica::ChangeRefused why) {
  switch (why) {
    case raft::Replica::ChangeRefused::kNotLeader:
      return StepRefused::kNotLeader;
    case raft::Replica::ChangeRefused::kTransferring:
      return StepRefused::kTransferring;
    case raft::Replica::ChangeRefused::kOtherConfiguration:
      return StepRefused::kOtherConfiguration;
    case raft::Replica::ChangeRefused::kChangeInProgress:
      return StepRefused::kChangeInProgress;
    case raft::Replica::ChangeRefused::kNoEntryOfOwnTerm:
      return StepRefused::kNotReady;
    case raft::Replica::ChangeRefused::kNotCaughtUp:
      return StepRefused::kNotCaughtUp;
    case raft::Replica::ChangeRefused::kNoVoters:
      break;
  }
  return StepRefused::kMalformed;
}

// If `step` removes the leader, starts a leadership transfer and returns true; the step is later
// requested from the successor. If no voter can take over, the leader makes the change itself.
// A voter on a damaged or stalled node does not take over, because it would hand the group back.
bool HandOver(Replicas& replicas, const LocalReplica& leader, const Step& step,
              const topology::Health& health, Instant now) {
  if (IsIn(step.voters, leader.raft().self().id) || leader.raft().IsTransferring()) return false;
  const auto next = leader.NextLeader([&](const raft::ReplicaDescriptor& voter) {
    if (!IsIn(step.voters, voter.id)) return false;
    const auto node = health.find(voter.node);
    return node == health.end() || (!node->second.is_damaged && !node->second.is_stalled);
  });
  return next && replicas.Transfer(step.partition, *next, now);
}

}  // namespace

StepResult TakeStep(Replicas& replicas, const Step& step, const topology::Health& health,
                    Instant now) {
  const LocalReplica* leader = replicas.Get(step.partition);
  if (leader == nullptr || leader->raft().role() != raft::Role::kLeader ||
      leader->raft().term() != step.term) {
    return StepRefused::kNotLeader;
  }
  if (leader->raft().configuration_index() != step.if_index) {
    return StepRefused::kOtherConfiguration;
  }
  if (!IsWellFormed(step, leader->raft().configuration())) return StepRefused::kMalformed;
  if (topology::CheckRemoval(ReportOf(*leader), step.voters, health))
    return StepRefused::kNotCaughtUp;
  if (HandOver(replicas, *leader, step, health, now)) return StepRefused::kHandingOver;
  const auto proposed =
      replicas.Change(step.partition)
          ->raft()
          .ProposeChange(
              {.if_index = step.if_index, .voters = step.voters, .learners = step.learners}, now);
  if (const auto* why = std::get_if<raft::Replica::ChangeRefused>(&proposed)) return ReasonOf(*why);
  return StepTaken{std::get<raft::Replica::Proposed>(proposed).index};
}

topology::NodeHealth HealthOf(const std::optional<Load>& load) {
  if (!load) return {.is_heard = false};
  topology::NodeHealth health{.is_stalled = load->disk_stalled, .is_damaged = load->damaged};
  for (const auto& [partition, soundness] : load->damage.replicas) {
    health.damaged_replicas.insert(partition);
  }
  return health;
}

GroupReport ReportOf(const LocalReplica& leader) {
  const raft::Replica& raft = leader.raft();
  GroupReport report{.partition = leader.partition(),
                     .leader = raft.self(),
                     .term = raft.term(),
                     .configuration_index = raft.configuration_index(),
                     .settled = IsSettled(raft),
                     .configuration = raft.configuration(),
                     .members = {}};
  report.bytes = leader.size().bytes;
  report.keys = leader.size().keys;
  for (const raft::ReplicaDescriptor& member : raft.configuration().All()) {
    const auto progress = raft.ProgressOf(member.id);
    if (!progress) continue;
    // A member that is still being probed may turn out to need a snapshot.
    const bool is_before_log = progress->match + 1 < raft.first();
    report.members.push_back({.id = member.id,
                              .behind = raft.last() - std::min(progress->match, raft.last()),
                              .active = progress->active,
                              .snapshot = progress->snapshot || is_before_log});
    const bool is_known = progress->snapshot || progress->match > leader.first_index();
    if (is_known) report.members.back().behind_bytes = leader.BytesBehind(member.id);
  }
  return report;
}

std::vector<raft::ReplicaDescriptor> NearestMajority(const raft::Replica& replica,
                                                     const DistanceTo& distance_to) {
  const raft::Configuration& configuration = replica.configuration();
  if (configuration.IsJoint()) return configuration.All();
  std::vector<raft::ReplicaDescriptor> voters = configuration.voters;
  std::ranges::sort(voters, {}, [&](const raft::ReplicaDescriptor& voter) {
    if (voter == replica.self()) return std::pair(Duration::min(), voter.node);
    const bool answers = replica.ProgressOf(voter.id)->active;
    return std::pair(answers ? distance_to(voter.node) : Duration::max(), voter.node);
  });
  voters.resize(voters.size() / 2 + 1);
  return voters;
}

bool IsSettled(const raft::Replica& replica) {
  return replica.configuration_index() <= replica.commit() && !replica.configuration().IsJoint();
}

std::optional<Create> AnswerTo(const Replicas& replicas, NodeId peer, const NotHere& not_here) {
  if (not_here.gone) return std::nullopt;
  const LocalReplica* leader = replicas.Get(PartitionOf(not_here.group));
  if (leader == nullptr || leader->raft().role() != raft::Role::kLeader) return std::nullopt;
  // Create the replica only after the configuration that adds it has committed. If that entry were
  // lost with this leader, the new replica would be removed, and its id could never be used again.
  if (leader->raft().commit() < leader->raft().configuration_index()) return std::nullopt;
  // Only learners are created. A voter once existed on disk, so a missing one has lost its disk.
  const auto& learners = leader->raft().configuration().learners;
  const raft::ReplicaDescriptor asked{.id = not_here.replica, .node = peer};
  if (std::ranges::find(learners, asked) == learners.end()) return std::nullopt;
  return Create{.group = not_here.group, .replica = not_here.replica, .initial = leader->initial()};
}

std::optional<Removal> AnswerTo(const Replicas& replicas, const Inquiry& inquiry) {
  const raft::Replica* leader = replicas.Find(PartitionOf(inquiry.group));
  if (leader == nullptr || leader->role() != raft::Role::kLeader) return std::nullopt;
  if (!IsSettled(*leader) || leader->configuration().Contains(inquiry.replica)) return std::nullopt;
  return Removal{.group = inquiry.group,
                 .replica = inquiry.replica,
                 .index = leader->commit(),
                 .term = leader->TermAt(leader->commit()).value_or(0)};
}

// The removal counts only if its (term, index) is at least that of the replica's last entry, as in
// an election. The group then needs none of the replica's entries. Those beyond the removal's index
// can no longer commit, and the others committed without this replica or before it was removed.
bool IsProof(const Replicas& replicas, const Removal& removal) {
  if (!replicas.Holds(removal.group, removal.replica)) return false;
  const raft::Replica& replica = *replicas.Find(PartitionOf(removal.group));
  const Term last_term = replica.TermAt(replica.last()).value_or(0);
  return std::pair(removal.term, removal.index) >= std::pair(last_term, replica.last());
}

}  // namespace kvd::node
