#include "server/topology/group_change.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace kvd::topology {
namespace {

using Members = std::vector<raft::ReplicaDescriptor>;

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
// live undesired voters are replaced too. nullopt if there is no such pair, or no live majority.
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
  leaving.resize(leaving.size() - places);
  const auto first_behind = compared.ready.begin() + static_cast<ptrdiff_t>(places);
  const Members promoted(compared.ready.begin(), first_behind);
  const Members waiting(first_behind, compared.ready.end());
  const Members voters = Concat(Concat(compared.voting, promoted), leaving);
  if (!HasMajorities(report, voters)) return std::nullopt;
  return MakeStep(report, voters, Concat(waiting, compared.behind));
}

std::optional<Step> StepOf(const Comparison& compared, const GroupReport& report,
                           const std::set<NodeId>& silent) {
  if (compared.missing.empty() && compared.behind.empty()) {
    const Members voters = Concat(compared.voting, compared.ready);
    if (HasMajorities(report, voters)) return MakeStep(report, voters, {});
  }
  if (auto step = TakeOver(compared, report, silent)) return step;
  if (compared.abandoned.empty()) return std::nullopt;
  return MakeStep(report, report.configuration.voters, Concat(compared.ready, compared.behind));
}

Obstacle ObstacleOf(const Comparison& compared, const std::set<NodeId>& silent) {
  if (const auto node = FindSilent(compared, silent)) return {Obstacle::Why::kNodeSilent, *node};
  if (!compared.behind.empty()) return {Obstacle::Why::kCatchingUp, compared.behind.front().node};
  return {Obstacle::Why::kNoMajority};
}

}  // namespace

GroupChange NextChange(const std::vector<raft::ReplicaDescriptor>& desired,
                       const GroupReport& report, const std::set<NodeId>& silent,
                       uint64_t caught_up) {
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
  change.step = StepOf(compared, report, silent);
  if (change.step) return change;
  for (const raft::ReplicaDescriptor& member : compared.missing) {
    if (!silent.contains(member.node)) change.newcomers.push_back(member);
  }
  if (change.newcomers.empty()) change.obstacle = ObstacleOf(compared, silent);
  return change;
}

Step AddLearners(const GroupReport& report, const GroupChange& change, size_t count) {
  KVD_CHECK_OP(<=, count, change.newcomers.size());
  const auto end = change.newcomers.begin() + static_cast<ptrdiff_t>(count);
  return MakeStep(report, report.configuration.voters,
                  Concat(report.configuration.learners, Members(change.newcomers.begin(), end)));
}

}  // namespace kvd::topology
