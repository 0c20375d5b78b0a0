#include "server/topology/decision.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/ring/moves.h"
#include "server/topology/desired_placement.h"

namespace kvd::topology {
namespace {

constexpr size_t kEndedJobsKept = 16;

Topology NextOf(const Topology& now) {
  Topology next = now;
  ++next.epoch.value;
  return next;
}

// REQUIRES: `node` is a member.
Member& MemberOf(Topology& topology, NodeId node) {
  return *std::ranges::lower_bound(topology.members, node, {}, &Member::id);
}

Job& JobOf(Topology& topology, JobId job) {
  return *std::ranges::lower_bound(topology.jobs, job, {}, &Job::id);
}

void ForgetOldJobs(Topology& topology) {
  const auto ended = static_cast<size_t>(std::ranges::count_if(topology.jobs, &Job::HasEnded));
  size_t excess = ended - std::min(ended, kEndedJobsKept);
  std::erase_if(topology.jobs, [&excess](const Job& job) {
    if (!job.HasEnded() || excess == 0) return false;
    --excess;
    return true;
  });
}

// Recomputes the desired placement of `next`, and adds `job`, which moves the replicas there.
Decision Begin(const Topology& now, Topology next, Job job) {
  next = WithDesiredPlacement(std::move(next));
  job.id = next.next_job;
  for (const ring::Move& move : ring::Moves(RingOf(now), RingOf(next))) {
    job.copies_to_add += move.added.size();
  }
  ++next.next_job.value;
  next.jobs.push_back(std::move(job));
  return next;
}

NodeId Admit(Topology& topology, const NodeCard& card) {
  const NodeId id = topology.next_node;
  topology.members.push_back({id, card, MemberState::kJoining});
  ++topology.next_node.value;
  return id;
}

std::optional<Rejection> CheckUuid(const Topology& now, const NodeCard& card) {
  if (card.name.empty() || card.uuid.is_nil() || card.peer_address.empty()) {
    return Rejection{.why = Rejection::Why::kBadCard};
  }
  if (const Member* same = now.Find(card.uuid); same != nullptr) {
    return Rejection{.why = Rejection::Why::kUuidInUse, .node = same->id};
  }
  if (const Removed* removed = now.FindRemoved(card.uuid); removed != nullptr) {
    return Rejection{.why = Rejection::Why::kRemovedBefore, .node = removed->id};
  }
  if (card.feature_level < now.feature_level) return Rejection{.why = Rejection::Why::kTooOld};
  return std::nullopt;
}

std::optional<Rejection> CheckNewcomer(const Topology& now, const NodeCard& card) {
  const Member* namesake = now.FindName(card.name);
  if (namesake == nullptr || card.uuid == namesake->card.uuid) return CheckUuid(now, card);
  return Rejection{.why = Rejection::Why::kNameInUse, .node = namesake->id};
}

// The running join job for exactly these nodes, or nullptr.
const Job* FindJoinOf(const Topology& now, const std::vector<NodeCard>& cards) {
  std::vector<NodeId> nodes;
  for (const NodeCard& card : cards) {
    const Member* member = now.Find(card.uuid);
    if (member == nullptr || member->card.name != card.name) return nullptr;
    nodes.push_back(member->id);
  }
  std::ranges::sort(nodes);
  const auto it = std::ranges::find_if(now.jobs, [&](const Job& job) {
    return job.kind == JobKind::kJoin && job.state == JobState::kRunning && job.nodes == nodes;
  });
  return it != now.jobs.end() ? &*it : nullptr;
}

Decision Apply(const Topology& now, Index at, const AddMembers& command) {
  if (command.cards.empty()) return Rejection{.why = Rejection::Why::kNoMembers};
  if (const Job* same = FindJoinOf(now, command.cards); same != nullptr) {
    return Rejection{.why = Rejection::Why::kAlreadyInProgress, .job = same->id};
  }
  std::set<std::string> names;
  std::set<Uuid> uuids;
  for (const NodeCard& card : command.cards) {
    if (const auto rejection = CheckNewcomer(now, card)) return *rejection;
    const bool is_new = names.insert(card.name).second && uuids.insert(card.uuid).second;
    if (!is_new) return Rejection{.why = Rejection::Why::kBadCard};
  }
  Topology next = NextOf(now);
  Job job{.kind = JobKind::kJoin, .asked_by = command.asked_by, .asked_at = at};
  for (const NodeCard& card : command.cards) job.nodes.push_back(Admit(next, card));
  return Begin(now, std::move(next), std::move(job));
}

std::optional<Rejection> CheckIdle(const Topology& now, NodeId node) {
  if (now.Find(node) == nullptr) return Rejection{.why = Rejection::Why::kNoSuchNode, .node = node};
  const Job* job = now.FindJobOf(node);
  if (job == nullptr) return std::nullopt;
  return Rejection{.why = Rejection::Why::kBusy, .node = node, .job = job->id};
}

Decision Depart(const Topology& now, Index at, JobKind kind, const auto& command) {
  const Job* job = now.FindJobOf(command.node);
  if (job != nullptr && job->kind == kind && job->state == JobState::kRunning) {
    return Rejection{.why = Rejection::Why::kAlreadyInProgress, .job = job->id};
  }
  if (const auto rejection = CheckIdle(now, command.node)) return *rejection;
  const size_t left = Placeable(now).size() - 1;
  if (left == 0) return Rejection{.why = Rejection::Why::kNoNodeLeft, .node = command.node};
  if (left < now.replication && !command.accept_fewer_copies) {
    return Rejection{.why = Rejection::Why::kFewerCopies, .node = command.node};
  }
  Topology next = NextOf(now);
  MemberOf(next, command.node).state = MemberState::kLeaving;
  return Begin(
      now, std::move(next),
      {.kind = kind, .asked_by = command.asked_by, .asked_at = at, .nodes = {command.node}});
}

Decision Apply(const Topology& now, Index at, const StartLeave& command) {
  return Depart(now, at, JobKind::kLeave, command);
}

Decision Apply(const Topology& now, Index at, const StartRemove& command) {
  return Depart(now, at, JobKind::kRemove, command);
}

void Inherit(Topology& next, std::vector<raft::ReplicaDescriptor>& list, NodeId old,
             NodeId successor) {
  const auto replica = std::ranges::find(list, old, &raft::ReplicaDescriptor::node);
  if (replica == list.end()) return;
  *replica = {.id = next.next_replica, .node = successor};
  ++next.next_replica.value;
}

// Admits `card` as the successor of `old`, gives it exactly the replicas of `old`, and returns its
// node id. Computing a fresh placement instead might give some of them to other, equally loaded
// nodes. That would move an extra replica, and the job would never end if such a node is down too.
// If `old` is a voter of the system group, so is the successor. The job then cannot end while that
// group lacks a voter.
NodeId TakePlace(Topology& next, NodeId old, const NodeCard& card) {
  MemberOf(next, old).state = MemberState::kLeaving;
  const NodeId successor = Admit(next, card);
  for (std::vector<raft::ReplicaDescriptor>& list : next.ring) Inherit(next, list, old, successor);
  Inherit(next, next.system_voters, old, successor);
  std::ranges::sort(next.system_voters, {}, &raft::ReplicaDescriptor::node);
  return successor;
}

Decision Substitute(const Topology& now, NodeId old, const NodeCard& card, Job job) {
  Topology next = NextOf(now);
  job.kind = JobKind::kReplace;
  job.nodes = {old, TakePlace(next, old, card)};
  return Begin(now, std::move(next), std::move(job));
}

Decision Apply(const Topology& now, Index at, const StartReplace& command) {
  const Job* job = now.FindJobOf(command.old);
  const Member* arrived = now.Find(command.card.uuid);
  if (job != nullptr && arrived != nullptr && job->nodes == std::vector{command.old, arrived->id}) {
    return Rejection{.why = Rejection::Why::kAlreadyInProgress, .job = job->id};
  }
  if (const auto rejection = CheckIdle(now, command.old)) return *rejection;
  if (const auto rejection = CheckNewcomer(now, command.card)) {
    const bool is_member = rejection->why == Rejection::Why::kNameInUse;
    return is_member ? Rejection{.why = Rejection::Why::kIsMember, .node = rejection->node}
                     : *rejection;
  }
  return Substitute(now, command.old, command.card, {.asked_by = command.asked_by, .asked_at = at});
}

// Replaces the member `old`, whose disk was wiped while it was receiving replicas in `job`. The
// same job continues with the node's new identity, `card`.
Decision SubstituteAgain(const Topology& now, JobId job, NodeId old, const NodeCard& card) {
  Topology next = NextOf(now);
  JobOf(next, job).nodes.push_back(TakePlace(next, old, card));
  return WithDesiredPlacement(std::move(next));
}

// Wiped nodes are replaced one at a time, because each wipe loses a copy of the data. The exception
// is a node that was wiped while receiving replicas, in its own job or in another. It is replaced
// at once, because the running jobs cannot finish without it.
Decision Apply(const Topology& now, Index at, const ReplaceWiped& command) {
  const Member* old = now.Find(command.old);
  if (old == nullptr) return Rejection{.why = Rejection::Why::kNoSuchNode, .node = command.old};
  if (old->card.name != command.card.name) return Rejection{.why = Rejection::Why::kBadCard};
  if (const auto rejection = CheckUuid(now, command.card)) return *rejection;
  if (const Job* own = now.FindJobOf(command.old); own != nullptr) {
    if (old->TakesReplicas()) return SubstituteAgain(now, own->id, command.old, command.card);
    return Rejection{.why = Rejection::Why::kBusy, .node = command.old, .job = own->id};
  }
  const auto other = std::ranges::find_if(
      now.jobs, [](const Job& job) { return job.kind == JobKind::kReplace && !job.HasEnded(); });
  if (other != now.jobs.end() && !command.is_awaited) {
    return Rejection{.why = Rejection::Why::kBusy, .node = command.old, .job = other->id};
  }
  return Substitute(now, command.old, command.card,
                    {.asked_by = command.card.name, .asked_at = at});
}

Decision Apply(const Topology& now, Index at, const StartRenewal& command) {
  if (command.epoch != now.epoch) return Rejection{.why = Rejection::Why::kNothingToDo};
  if (const auto rejection = CheckIdle(now, command.node)) return *rejection;
  const auto other = std::ranges::find_if_not(now.jobs, &Job::HasEnded);
  if (other != now.jobs.end()) {
    return Rejection{.why = Rejection::Why::kBusy, .node = command.node, .job = other->id};
  }
  Topology next = NextOf(now);
  Job job{.id = next.next_job,
          .kind = JobKind::kReplace,
          .asked_by = now.Find(command.node)->card.name,
          .asked_at = at,
          .nodes = {command.node}};
  for (const std::vector<raft::ReplicaDescriptor>& list : now.ring) {
    job.copies_to_add += std::ranges::count(list, command.node, &raft::ReplicaDescriptor::node);
  }
  ++next.next_job.value;
  next.jobs.push_back(std::move(job));
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const CancelRenewal& command) {
  if (command.epoch != now.epoch || !now.AwaitsRenewalOf(command.node)) {
    return Rejection{.why = Rejection::Why::kNothingToDo};
  }
  Topology next = NextOf(now);
  JobOf(next, now.FindJobOf(command.node)->id).state = JobState::kAborted;
  ForgetOldJobs(next);
  return next;
}

Decision Apply(const Topology& now, Index at, const StartRebalance& command) {
  for (const Job& job : now.jobs) {
    if (job.kind != JobKind::kRebalance || job.HasEnded()) continue;
    return Rejection{.why = Rejection::Why::kAlreadyInProgress, .job = job.id};
  }
  const Topology next = NextOf(now);
  if (WithDesiredPlacement(next).ring == now.ring) {
    return Rejection{.why = Rejection::Why::kNothingToDo};
  }
  return Begin(now, next,
               {.kind = JobKind::kRebalance, .asked_by = command.asked_by, .asked_at = at});
}

std::optional<Rejection> CheckReplication(const Topology& now, const StartReplication& command) {
  const uint32_t replicas = command.replicas;
  if (replicas < 1 || replicas > kMaxReplication) {
    return Rejection{.why = Rejection::Why::kBadReplication};
  }
  const Job* same = now.FindReplicationJob();
  if (same != nullptr && same->state == JobState::kRunning && same->replication_after == replicas) {
    return Rejection{.why = Rejection::Why::kAlreadyInProgress, .job = same->id};
  }
  if (replicas > Placeable(now).size()) return Rejection{.why = Rejection::Why::kTooFewNodes};
  const auto other = std::ranges::find_if_not(now.jobs, &Job::HasEnded);
  if (other != now.jobs.end()) return Rejection{.why = Rejection::Why::kBusy, .job = other->id};
  if (replicas == now.desired_replication) return Rejection{.why = Rejection::Why::kNothingToDo};
  if (replicas < now.desired_replication && !command.accept_fewer_copies) {
    return Rejection{.why = Rejection::Why::kLowersReplication};
  }
  return std::nullopt;
}

Decision Apply(const Topology& now, Index at, const StartReplication& command) {
  if (const auto rejection = CheckReplication(now, command)) return *rejection;
  Topology next = NextOf(now);
  next.desired_replication = command.replicas;
  return Begin(now, std::move(next),
               {.kind = JobKind::kReplication,
                .asked_by = command.asked_by,
                .asked_at = at,
                .replication_before = now.desired_replication,
                .replication_after = command.replicas});
}

Decision Apply(const Topology& now, Index /*at*/, const NoteCard& command) {
  const Member* member = now.Find(command.node);
  if (member == nullptr) return Rejection{.why = Rejection::Why::kNoSuchNode, .node = command.node};
  if (command.card.uuid != member->card.uuid || command.card.name != member->card.name ||
      command.card.peer_address.empty()) {
    return Rejection{.why = Rejection::Why::kBadCard};
  }
  if (command.card.feature_level < now.feature_level) {
    return Rejection{.why = Rejection::Why::kTooOld};
  }
  if (command.card == member->card) return Rejection{.why = Rejection::Why::kNothingToDo};
  Topology next = NextOf(now);
  MemberOf(next, command.node).card = command.card;
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const SetVoters& command) {
  const auto& voters = command.voters;
  const bool in_order =
      std::ranges::adjacent_find(voters, std::ranges::greater_equal{}) == voters.end();
  if (voters.empty() || !in_order) return Rejection{.why = Rejection::Why::kNoMembers};
  for (const NodeId voter : voters) {
    const Member* member = now.Find(voter);
    if (member == nullptr) return Rejection{.why = Rejection::Why::kNoSuchNode, .node = voter};
    if (!member->TakesReplicas()) {
      return Rejection{.why = Rejection::Why::kWrongState, .node = voter};
    }
  }
  if (std::ranges::equal(voters, now.system_voters, {}, {}, &raft::ReplicaDescriptor::node)) {
    return Rejection{.why = Rejection::Why::kNothingToDo};
  }
  return WithVoters(NextOf(now), voters);
}

Decision Apply(const Topology& now, Index /*at*/, const FinishJoin& command) {
  const Member* member = now.Find(command.node);
  if (member == nullptr) return Rejection{.why = Rejection::Why::kNoSuchNode, .node = command.node};
  if (member->state != MemberState::kJoining) {
    return Rejection{.why = Rejection::Why::kWrongState, .node = command.node};
  }
  Topology next = NextOf(now);
  MemberOf(next, command.node).state = MemberState::kActive;
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const FinishRemoval& command) {
  const Member* member = now.Find(command.node);
  if (member == nullptr) return Rejection{.why = Rejection::Why::kNoSuchNode, .node = command.node};
  if (member->state != MemberState::kLeaving) {
    return Rejection{.why = Rejection::Why::kWrongState, .node = command.node};
  }
  if (now.IsDesiredOn(command.node)) {
    return Rejection{.why = Rejection::Why::kStillDesired, .node = command.node};
  }
  Topology next = NextOf(now);
  next.removed.push_back({member->id, member->card.uuid, member->card.name, next.epoch});
  while (next.removed.size() > Removed::kMaxKept) next.removed.erase(next.removed.begin());
  std::erase_if(next.members, [&](const Member& one) { return one.id == command.node; });
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const FinishJob& command) {
  const Job* job = now.FindJob(command.job);
  if (job == nullptr) return Rejection{.why = Rejection::Why::kNoSuchJob, .job = command.job};
  if (job->HasEnded()) return Rejection{.why = Rejection::Why::kJobEnded, .job = command.job};
  for (const NodeId node : job->nodes) {
    const Member* member = now.Find(node);
    if (member == nullptr || member->state == MemberState::kActive) continue;
    return Rejection{.why = Rejection::Why::kNotDone, .node = node, .job = command.job};
  }
  Topology next = NextOf(now);
  const bool aborts = job->state == JobState::kAborting;
  JobOf(next, command.job).state = aborts ? JobState::kAborted : JobState::kDone;
  ForgetOldJobs(next);
  return next;
}

// Whether the job can be undone: it is no rebalance, and none of its nodes was removed or wiped,
// or is about to be.
bool HasWayBack(const Topology& now, const Job& job) {
  if (job.kind == JobKind::kRebalance || job.AwaitsRenewal()) return false;
  std::set<std::string> names;
  return std::ranges::all_of(job.nodes, [&](NodeId node) {
    const Member* member = now.Find(node);
    return member != nullptr && names.insert(member->card.name).second;
  });
}

const Job* FindDeparture(const Topology& now) {
  const auto it = std::ranges::find_if(now.jobs, [](const Job& job) {
    const bool departs = job.kind == JobKind::kLeave || job.kind == JobKind::kRemove;
    return departs && job.state == JobState::kRunning;
  });
  return it != now.jobs.end() ? &*it : nullptr;
}

// Drops the newest replicas first. A fresh placement might keep one that has no data yet, on the
// very node whose failure is the reason for the abort.
Topology UndoReplication(const Topology& now, const Job& job) {
  Topology next = NextOf(now);
  JobOf(next, job.id).state = JobState::kAborting;
  next.desired_replication = job.replication_before;
  for (std::vector<raft::ReplicaDescriptor>& list : next.ring) {
    while (list.size() > next.desired_replication) {
      list.erase(std::ranges::max_element(list, {}, &raft::ReplicaDescriptor::id));
    }
  }
  return WithDesiredPlacement(std::move(next));
}

Decision Apply(const Topology& now, Index /*at*/, const StartAbort& command) {
  const Job* job = now.FindJob(command.job);
  if (job == nullptr) return Rejection{.why = Rejection::Why::kNoSuchJob, .job = command.job};
  if (job->HasEnded()) return Rejection{.why = Rejection::Why::kJobEnded, .job = command.job};
  if (job->state == JobState::kAborting)
    return Rejection{.why = Rejection::Why::kAlreadyInProgress, .job = job->id};
  if (job->kind == JobKind::kReplication) return UndoReplication(now, *job);
  if (!HasWayBack(now, *job))
    return Rejection{.why = Rejection::Why::kNoWayBack, .job = command.job};
  Topology next = NextOf(now);
  for (const NodeId node : job->nodes) {
    Member& member = MemberOf(next, node);
    const bool was_leaving = member.state == MemberState::kLeaving;
    member.state = was_leaving ? MemberState::kActive : MemberState::kLeaving;
  }
  if (Placeable(next).empty())
    return Rejection{.why = Rejection::Why::kNoNodeLeft, .job = command.job};
  const Job* departure = FindDeparture(now);
  if (departure != nullptr && departure != job && Placeable(next).size() < now.replication) {
    return Rejection{
        .why = Rejection::Why::kCountedOn, .node = departure->nodes.front(), .job = departure->id};
  }
  JobOf(next, command.job).state = JobState::kAborting;
  return WithDesiredPlacement(std::move(next));
}

Decision Apply(const Topology& now, Index /*at*/, const RaiseLevel& command) {
  const bool can_be_written = command.level <= kFeatureLevel;
  if (!can_be_written || command.level <= now.feature_level) {
    return Rejection{.why = Rejection::Why::kNothingToDo};
  }
  Topology next = NextOf(now);
  next.feature_level = command.level;
  for (Member& member : next.members) {
    member.card.feature_level = std::max(member.card.feature_level, command.level);
  }
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const ChangeAccess& command) {
  Topology next = NextOf(now);
  next.access = {now.access.revision + 1, command.policy};
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const ChangeStandbys& command) {
  Topology next = NextOf(now);
  next.standbys = command.standbys;
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const ChangeMaintenance& command) {
  const Member* member = now.Find(command.node);
  if (member == nullptr) return Rejection{.why = Rejection::Why::kNoSuchNode, .node = command.node};
  const Job* job = now.FindJobOf(command.node);
  if (command.until != 0 && !member->TakesReplicas() && job != nullptr) {
    return Rejection{.why = Rejection::Why::kBusy, .node = command.node, .job = job->id};
  }
  Topology next = NextOf(now);
  std::ranges::find(next.members, command.node, &Member::id)->maintenance_until = command.until;
  return next;
}

Decision Apply(const Topology& now, Index /*at*/, const ChangePreference& command) {
  Topology next = NextOf(now);
  next.preference = command.preference;
  return next;
}

}  // namespace

Decision Decide(const Topology& now, Index at, const Command& command) {
  return std::visit([&](const auto& one) { return Apply(now, at, one); }, command);
}

Topology WithJobTimes(const Topology& now, Topology next, UnixMillis time) {
  for (Job& job : next.jobs) {
    const Job* before = now.FindJob(job.id);
    if (before == nullptr) job.started_at = time;
    if (before != nullptr && !before->HasEnded() && job.HasEnded()) job.ended_at = time;
  }
  return next;
}

}  // namespace kvd::topology
