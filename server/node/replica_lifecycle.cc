#include "server/node/replica_lifecycle.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/node/core/shard.h"
#include "server/node/replicas/group_members.h"
#include "server/topology/reports.h"

namespace kvd::node {
namespace {

bool IsRequest(const raft::Message& message) {
  return raft::IsFromLeader(message) || std::holds_alternative<raft::VoteRequest>(message.body) ||
         std::holds_alternative<raft::TimeoutNow>(message.body);
}

// Makes the log of an empty replica start after `first_index`, on disk and in Raft's state.
void BeginBehind(Index first_index, storage::GroupWrite& creation) {
  if (first_index != 0) creation.reset = {.index = first_index, .term = 0};
}

void BeginBehind(Index first_index, raft::Restored& blank) {
  if (first_index == 0) return;
  blank.applied = first_index;
  blank.first = first_index + 1;
  blank.last = first_index;
  blank.terms = {{.from = first_index, .term = 0}};
}

}  // namespace

// The replicas of epoch 1 are created at founding. Their groups' leaders create all later ones.
void ReplicaLifecycle::Start(std::vector<RecoveredReplica> recovered,
                             const std::map<PartitionId, ReplicaId>& tombstones, Instant now) {
  for (const auto& [partition, removed] : tombstones) registry_.FoundTombstone(partition, removed);
  std::map<PartitionId, RecoveredReplica> found_here;
  for (RecoveredReplica& one : recovered) {
    const PartitionId partition = one.partition;
    found_here.emplace(partition, std::move(one));
  }
  std::vector<PartitionId> partitions = {topology::kSystemPartition};
  for (uint32_t p = 0; p < context_.topology->partitions(); ++p) {
    partitions.push_back(PartitionId{p});
  }
  for (const PartitionId partition : partitions) {
    if (!context_.shard.Holds(partition)) continue;
    const auto found = found_here.find(partition);
    if (found != found_here.end() && found->second.id != ReplicaId{}) {
      StartReplica(std::move(found->second), now);
    } else if (context_.topology->epoch == topology::kFoundingEpoch &&
               !tombstones.contains(partition)) {
      StartFounding(partition, found == found_here.end() ? RecoveredReplica{} : found->second, now);
    }
  }
}

void ReplicaLifecycle::StartFounding(PartitionId partition, RecoveredReplica found, Instant now) {
  const auto& desired = context_.DesiredReplicas(partition);
  const auto own = std::ranges::find(desired, context_.self, &raft::ReplicaDescriptor::node);
  if (own == desired.end()) return;
  found.partition = partition;
  found.id = own->id;
  for (const raft::ReplicaDescriptor& replica : desired) {
    found.initial.voters.push_back({.id = replica.id, .node = replica.node});
  }
  std::ranges::sort(found.initial.voters);
  if (found.restored.configuration.voters.empty()) found.restored.configuration = found.initial;
  storage::GroupWrite name{.group = GroupOf(partition)};
  name.create = {.id = found.id, .initial = raft::EncodeConfiguration(found.initial)};
  const Index first_index = context_.topology->FirstIndexOf(name.group);
  BeginBehind(first_index, name);
  BeginBehind(first_index, found.restored);
  effects_.appends.push_back({.number = 0, .write = std::move(name)});
  StartReplica(std::move(found), now);
}

void ReplicaLifecycle::StartReplica(RecoveredReplica found, Instant now) {
  found.first_index = context_.topology->FirstIndexOf(GroupOf(found.partition));
  expiry_.AddPartition(found.partition, found.time);
  registry_.Found(found.partition, found.id);
  replicas_->Add(found, context_.DesiredNodes(found.partition), now);
}

// Tells the sender that the addressed replica is missing, so that a leader can create it and other
// members need not wait for it. Raft replies, which are meant for a former replica, are ignored.
void ReplicaLifecycle::OnAbsent(NodeId peer, const GroupMessage& message) {
  if (!context_.HasGroup(message.group) || !IsRequest(message.message)) return;
  const auto answer = registry_.AnswerFor(message.group, message.message.to);
  if (!answer || (!answer->gone && !raft::IsFromLeader(message.message))) return;
  auto& told = outbox_.FrameTo(peer).membership.not_here;
  if (std::ranges::find(told, *answer) == told.end()) told.push_back(*answer);
}

void ReplicaLifecycle::OnMembership(NodeId peer, const Membership& membership) {
  for (const NotHere& not_here : membership.not_here) {
    if (auto create = AnswerTo(*replicas_, peer, not_here)) {
      outbox_.FrameTo(peer).membership.creates.push_back(*std::move(create));
    }
  }
  for (const Create& create : membership.creates) {
    if (!context_.HasGroup(create.group) || create.replica == ReplicaId{}) continue;
    auto write = registry_.Begin(create);
    if (!write) continue;
    BeginBehind(context_.topology->FirstIndexOf(create.group), write->write);
    effects_.appends.push_back(*std::move(write));
  }
  for (const Inquiry& inquiry : membership.inquiries) {
    if (const auto removal = AnswerTo(*replicas_, inquiry)) {
      outbox_.FrameTo(peer).membership.removals.push_back(*removal);
    }
  }
  for (const Removal& removal : membership.removals) OnRemoval(removal);
}

// A system group leader with an older topology may have been deposed without knowing it. The
// membership changes (steps) that it requests are refused: they could bring back a removed node.
void ReplicaLifecycle::OnSteps(NodeId peer, Epoch epoch, const Membership& membership,
                               Instant now) {
  const bool is_old = epoch < context_.topology->epoch;
  for (const Step& step : membership.steps) {
    outbox_.MembershipTo(peer).step_answers.push_back(
        {.partition = step.partition,
         .term = step.term,
         .if_index = step.if_index,
         .result = is_old ? StepResult(StepRefused::kOldEpoch) : OnStep(step, now)});
  }
  std::ranges::copy(membership.step_answers, std::back_inserter(effects_.step_answers));
}

void ReplicaLifecycle::SendStep(NodeId leader, const Step& step, Instant now) {
  if (!replicas_) return;
  if (leader != context_.self) return outbox_.FrameTo(leader).membership.steps.push_back(step);
  if (!context_.shard.Holds(step.partition)) {
    const uint32_t shard = ShardOf(step.partition, context_.shard.count);
    return outbox_.MembershipTo(context_.self, shard).steps.push_back(step);
  }
  effects_.step_answers.push_back({.partition = step.partition,
                                   .term = step.term,
                                   .if_index = step.if_index,
                                   .result = OnStep(step, now)});
}

// Every peer is asked, because the group may have moved to entirely different nodes.
void ReplicaLifecycle::Inquire(Instant now) {
  if (now < inquire_at_) return;
  inquire_at_ = now + options_.inquire_every;
  const auto inquiries = replicas_->OutOfTouch(now);
  if (inquiries.empty()) return;
  for (const NodeId peer : peers_->ids()) {
    if (peers_->IsReachable(peer)) outbox_.FrameTo(peer).membership.inquiries = inquiries;
  }
}

// Whether the topology still assigns the replica to this node. If so, the node ignores the removal.
// The entry that added the replica may have been lost with a deposed leader's log. The replica is
// then added again under the same id, which a tombstone would block forever. If instead the local
// topology is stale, the replica asks again, and is removed once the newer topology has arrived.
bool ReplicaLifecycle::IsDesired(const Removal& removal) const {
  if (!options_.system.reconciles) return false;  // Nobody would add the replica again.
  const auto& desired = context_.DesiredReplicas(PartitionOf(removal.group));
  return std::ranges::find(desired, raft::ReplicaDescriptor{removal.replica, context_.self}) !=
         desired.end();
}

void ReplicaLifecycle::OnRemoval(const Removal& removal) {
  if (!IsProof(*replicas_, removal) || IsDesired(removal)) return;
  const PartitionId partition = PartitionOf(removal.group);
  effects_.log.push_back({LogLevel::kInfo,
                          "node",
                          "a replica was removed from its group, its data is deleted",
                          {{"partition", partition.value}, {"replica", removal.replica.value}}});
  const auto last_known = routes_.OwnerOf(partition);
  replicas_->Remove(partition);
  // Drop the replica's unsent messages, and its truncations: the entire log is about to be deleted.
  outbox_.DropGroup(removal.group);
  std::erase_if(effects_.truncations,
                [&](const auto& each) { return each.group == removal.group; });
  effects_.appends.push_back(registry_.End(partition));
  if (last_known && last_known->node != context_.self) routes_.Learn(partition, *last_known);
  expiry_.RemovePartition(partition);
  requests_.OnReplicaRemoved(partition);
}

void ReplicaLifecycle::OnDurable(GroupId group, uint64_t number, Instant now) {
  if (LocalReplica* here = replicas_->Change(PartitionOf(group)))
    return here->OnDurable(number, now);
  auto [created, removed] = registry_.OnDurable(group, number);
  if (removed) effects_.drops.push_back(PartitionOf(group));
  if (!created) return;
  RecoveredReplica blank;
  blank.partition = PartitionOf(group);
  blank.id = created->replica;
  blank.initial = std::move(created->initial);
  blank.restored.configuration = blank.initial;
  BeginBehind(context_.topology->FirstIndexOf(group), blank.restored);
  StartReplica(std::move(blank), now);
}

StepResult ReplicaLifecycle::OnStep(const Step& step, Instant now) {
  const auto is_member = [this](const raft::ReplicaDescriptor& member) {
    return context_.topology->Find(member.node) != nullptr;
  };
  if (!replicas_) return StepRefused::kNotLeader;
  if (!std::ranges::all_of(step.voters, is_member) ||
      !std::ranges::all_of(step.learners, is_member)) {
    return StepRefused::kMalformed;
  }
  return TakeStep(*replicas_, step, health_(), now);
}

}  // namespace kvd::node
