#include "server/topology/group_change.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/sabotage.h"

namespace kvd::topology {
namespace {

using Members = std::vector<raft::ReplicaDescriptor>;

// Used if a report does not say how many bytes a voter lacks.
constexpr uint64_t kKeepsUpEntries = 64;

// A damaged node repairs itself only if its groups have this many voters.
constexpr size_t kVotersToRepair = 3;

const NodeHealth& HealthOn(const Health& health, NodeId node) {
  static const NodeHealth kHealthy;
  const auto found = health.find(node);
  return found != health.end() ? found->second : kHealthy;
}

// nullopt if the member keeps up.
std::optional<Obstacle> WhyLags(const GroupReport& report, const raft::ReplicaDescriptor& member,
                                const Health& health) {
  const NodeHealth& node = HealthOn(health, member.node);
  if (!report.IsActive(member.id) || !node.is_heard) {
    return Obstacle{Obstacle::Why::kNodeSilent, member.node};
  }
  if (node.is_stalled) return Obstacle{Obstacle::Why::kNodeStalled, member.node};
  if (member.id == report.leader.id) return std::nullopt;
  const MemberProgress& progress = *report.Find(member.id);
  const bool is_near = progress.behind_bytes ? *progress.behind_bytes <= kKeepsUpBytes
                                             : progress.behind <= kKeepsUpEntries;
  if (is_near && !progress.snapshot) return std::nullopt;
  return Obstacle{Obstacle::Why::kVoterBehind, member.node};
}

size_t CountOf(const Members& members, const auto& holds) {
  return static_cast<size_t>(std::ranges::count_if(members, holds));
}

// Damage whose place is unknown is assumed to be in the replicas that stay, and in none that goes.
// The exception is a step that leaves enough voters for the repair that follows the job, and no
// fewer than before. The system group may have fewer than before, because every node has its data.
bool SuspectsDamagedNodes(const GroupReport& report, const Members& voters) {
  if (voters.size() < kVotersToRepair) return true;
  return voters.size() < report.configuration.voters.size() && report.partition != kSystemPartition;
}

const raft::ReplicaDescriptor* FindOn(const Members& members, NodeId node) {
  const auto it = std::ranges::find(members, node, &raft::ReplicaDescriptor::node);
  return it != members.end() ? &*it : nullptr;
}

// A group's replicas, classified by whether they are desired. Replicas are matched by node, not id.
struct Comparison {
  Members voting;     // Desired replicas that are voters already.
  Members ready;      // Desired learners that have caught up.
  Members behind;     // Desired learners that have not caught up.
  Members missing;    // Desired replicas that are not in the group yet.
  Members surplus;    // Voters that are not desired.
  Members abandoned;  // Learners that are not desired.
};

bool IsReady(const GroupReport& report, ReplicaId id, uint64_t caught_up) {
  const MemberProgress* progress = report.Find(id);
  if (progress == nullptr || !progress->active || progress->snapshot) return false;
  return progress->behind <= caught_up ||
         (progress->behind_bytes && *progress->behind_bytes <= kCaughtUpBytes);
}

Comparison Compare(const std::vector<raft::ReplicaDescriptor>& desired, const GroupReport& report,
                   uint64_t caught_up) {
  const auto& [voters, outgoing, learners] = report.configuration;
  Comparison compared;
  Members desired_members;
  for (const raft::ReplicaDescriptor& replica : desired) {
    desired_members.push_back({replica.id, replica.node});
    if (const raft::ReplicaDescriptor* voter = FindOn(voters, replica.node); voter != nullptr) {
      compared.voting.push_back(*voter);
    } else if (const raft::ReplicaDescriptor* learner = FindOn(learners, replica.node);
               learner != nullptr) {
      auto& list = IsReady(report, learner->id, caught_up) ? compared.ready : compared.behind;
      list.push_back(*learner);
    } else {
      compared.missing.push_back(desired_members.back());
    }
  }
  const auto is_surplus = [&](const raft::ReplicaDescriptor& member) {
    return !FindOn(desired_members, member.node);
  };
  std::ranges::copy_if(voters, std::back_inserter(compared.surplus), is_surplus);
  std::ranges::copy_if(learners, std::back_inserter(compared.abandoned), is_surplus);
  return compared;
}

Members Concat(const Members& a, const Members& b) {
  Members all = a;
  all.insert(all.end(), b.begin(), b.end());
  return all;
}

Members Sorted(Members members) {
  std::ranges::sort(members);
  return members;
}

// Whether the live replicas are a majority of both the current voters and `voters`.
bool HasMajorities(const GroupReport& report, const Members& voters) {
  const raft::Configuration joint{
      .voters = Sorted(voters), .outgoing = report.configuration.voters, .learners = {}};
  return joint.HasMajority([&](ReplicaId id) { return report.IsActive(id); });
}

Step MakeStep(const GroupReport& report, Members voters, Members learners) {
  return {.partition = report.partition,
          .term = report.term,
          .if_index = report.configuration_index,
          .voters = std::move(voters),
          .learners = std::move(learners)};
}

// The first silent node whose desired replica is missing or has not caught up.
std::optional<NodeId> FindSilent(const Comparison& compared, const std::set<NodeId>& silent) {
  for (const Members* waited_for : {&compared.missing, &compared.behind}) {
    for (const raft::ReplicaDescriptor& member : *waited_for) {
      if (silent.contains(member.node)) return member.node;
    }
  }
  return std::nullopt;
}

// Returns a step that promotes caught-up learners without waiting for the other desired replicas.
// Each replaces an undesired voter that is silent. If the node of an awaited replica is silent,
// live undesired voters are replaced too. nullopt if there is no such pair.
std::optional<Step> TakeOver(const Comparison& compared, const GroupReport& report,
                             const std::set<NodeId>& silent) {
  Members leaving = compared.surplus;
  const auto lives = [&](const raft::ReplicaDescriptor& member) {
    return report.IsActive(member.id);
  };
  const auto dead = std::stable_partition(leaving.begin(), leaving.end(), lives);
  const bool waits = FindSilent(compared, silent).has_value();
  const auto vacant = waits ? leaving.size() : static_cast<size_t>(leaving.end() - dead);
  const size_t places = std::min(compared.ready.size(), vacant);
  if (places == 0) return std::nullopt;
  leaving.erase(leaving.end() - static_cast<ptrdiff_t>(places), leaving.end());
  const auto first_behind = compared.ready.begin() + static_cast<ptrdiff_t>(places);
  const Members promoted(compared.ready.begin(), first_behind);
  const Members waiting(first_behind, compared.ready.end());
  const Members voters = Concat(Concat(compared.voting, promoted), leaving);
  return MakeStep(report, voters, Concat(waiting, compared.behind));
}

std::optional<Step> StepOf(const Comparison& compared, const GroupReport& report,
                           const std::set<NodeId>& silent, const Health& health) {
  const auto is_safe = [&](const Members& voters) {
    return HasMajorities(report, voters) && !CheckRemoval(report, voters, health);
  };
  if (compared.missing.empty() && compared.behind.empty()) {
    const Members voters = Concat(compared.voting, compared.ready);
    if (is_safe(voters)) return MakeStep(report, voters, {});
  }
  if (auto step = TakeOver(compared, report, silent); step && is_safe(step->voters)) return step;
  if (compared.abandoned.empty()) return std::nullopt;
  return MakeStep(report, report.configuration.voters, Concat(compared.ready, compared.behind));
}

Obstacle ObstacleOf(const Comparison& compared, const GroupReport& report,
                    const std::set<NodeId>& silent, const Health& health) {
  if (const auto node = FindSilent(compared, silent)) return {Obstacle::Why::kNodeSilent, node};
  if (!compared.behind.empty()) {
    const NodeId node = compared.behind.front().node;
    const bool is_stalled = HealthOn(health, node).is_stalled;
    return {is_stalled ? Obstacle::Why::kNodeStalled : Obstacle::Why::kCatchingUp, node};
  }
  return CheckRemoval(report, Concat(compared.voting, compared.ready), health)
      .value_or(Obstacle{Obstacle::Why::kNoMajority});
}

}  // namespace

std::optional<Obstacle> CheckRemoval(const GroupReport& report, const Members& voters,
                                     const Health& health) {
  using Voter = raft::ReplicaDescriptor;
  const Members& before = report.configuration.voters;
  const auto stays = [&](const Voter& one) {
    return std::ranges::find(voters, one) != voters.end();
  };
  if (std::ranges::all_of(before, stays) || IsBroken(Rule::kTopologyTrustWhoLives)) {
    return std::nullopt;
  }
  const size_t majority = voters.size() / 2 + 1;
  const auto keeps_up = [&](const Voter& one) { return !WhyLags(report, one, health); };
  if (CountOf(voters, keeps_up) < std::clamp(CountOf(before, keeps_up), majority, voters.size())) {
    return WhyLags(report, *std::ranges::find_if_not(voters, keeps_up), health);
  }

  const bool suspects = SuspectsDamagedNodes(report, voters);
  const auto is_sound = [&](const Voter& one) {
    const NodeHealth& node = HealthOn(health, one.node);
    return !node.damaged_replicas.contains(report.partition) &&
           !(node.is_damaged && suspects && stays(one));
  };
  const auto is_reliable = [&](const Voter& one) { return is_sound(one) && keeps_up(one); };
  const bool drops_sound =
      std::ranges::any_of(before, [&](const Voter& one) { return is_sound(one) && !stays(one); });
  const size_t needed =
      std::clamp<size_t>(CountOf(before, is_reliable), drops_sound ? 1 : 0, majority);
  if (CountOf(voters, is_reliable) >= needed) return std::nullopt;
  const Voter& unreliable = *std::ranges::find_if_not(voters, is_reliable);
  if (is_sound(unreliable)) return WhyLags(report, unreliable, health);
  return Obstacle{Obstacle::Why::kVoterDamaged, unreliable.node};
}

GroupChange NextChange(const std::vector<raft::ReplicaDescriptor>& desired,
                       const GroupReport& report, const std::set<NodeId>& silent,
                       uint64_t caught_up, const Health& health) {
  const Comparison compared = Compare(desired, report, caught_up);
  GroupChange change;
  for (const raft::ReplicaDescriptor& member : compared.behind) {
    if (!silent.contains(member.node)) ++change.transfers;
  }
  if (!report.settled || report.configuration.IsJoint()) {
    change.obstacle = {Obstacle::Why::kChangeInProgress};
    return change;
  }
  change.as_desired = compared.voting.size() == desired.size() && compared.surplus.empty() &&
                      compared.abandoned.empty();
  if (change.as_desired) return change;
  change.step = StepOf(compared, report, silent, health);
  if (change.step) return change;
  for (const raft::ReplicaDescriptor& member : compared.missing) {
    if (!silent.contains(member.node)) change.newcomers.push_back(member);
  }
  if (change.newcomers.empty()) change.obstacle = ObstacleOf(compared, report, silent, health);
  return change;
}

Step AddLearners(const GroupReport& report, const GroupChange& change, size_t count) {
  KVD_CHECK_OP(<=, count, change.newcomers.size());
  const auto end = change.newcomers.begin() + static_cast<ptrdiff_t>(count);
  return MakeStep(report, report.configuration.voters,
                  Concat(report.configuration.learners, Members(change.newcomers.begin(), end)));
}

}  // namespace kvd::topology
