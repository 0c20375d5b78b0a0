#include "server/node/repair/replica_checks.h"

#include <algorithm>
#include <variant>

#include "server/node/core/shard.h"
#include "server/partition/command.h"

namespace kvd::node {
namespace {

bool IsConclusive(const Status& check) {
  return check.ok() || check.code() == StatusCode::kDataLoss;
}

}  // namespace

void ReplicaChecks::Send(NodeId to, const CheckOrder& order) {
  const uint32_t shard = ShardOf(order.partition, context_.shard.count);
  outbox_.MembershipTo(to, shard).check_orders.push_back(order);
}

ReplicaChecks::Entry& ReplicaChecks::EntryOf(PartitionId partition, uint64_t id) {
  const Entry fresh{.job = {partition, id}, .report = {partition, id}};
  Entry& entry = entries_.try_emplace({partition, id}, fresh).first->second;
  entry.until = context_.now + kKeptFor;
  return entry;
}

void ReplicaChecks::OnOrder(NodeId from, Epoch epoch, const CheckOrder& order) {
  const LocalReplica* replica = replicas_->Get(order.partition);
  if (replica == nullptr) return;
  const bool compares = order.kind == CheckOrder::Kind::kCompare;
  // In another epoch this node may have its own turn to start empty, unknown to the sender.
  if (!compares && (epoch != context_.topology->epoch || !CanBeReliedOn(*replica))) return;
  Entry& entry = EntryOf(order.partition, order.id);
  entry.asker = from;
  entry.job.run = order.run;
  if (compares && !entry.has_state) ReachCheck(order, entry);
  entry.has_state = entry.has_state || !compares;
  if (compares ? replica->is_halted() : !replica->is_sound()) {
    entry.report = {.partition = order.partition, .id = order.id, .is_done = true};
  }
  Report(entry);
  StartNext();
}

// The sender counts the voters by the topology. A replica that has lost its configuration only
// says that it is in touch, because the sender also waits for a sound one.
bool ReplicaChecks::CanBeReliedOn(const LocalReplica& replica) const {
  if (!replica.raft().KnowsConfiguration()) return replica.raft().leader().has_value();
  const raft::Configuration& configuration = replica.raft().configuration();
  constexpr auto kNode = &raft::ReplicaDescriptor::node;
  return replica.Votes() && replicas_->IsInTouch(replica.partition(), context_.now) &&
         !configuration.IsJoint() &&
         std::ranges::is_permutation(
             configuration.voters, context_.DesiredReplicas(replica.partition()), {}, kNode, kNode);
}

// A follower would learn of the commit, and apply it, only with the next heartbeat.
void ReplicaChecks::ReachCheck(const CheckOrder& order, Entry& entry) {
  LocalReplica& replica = *replicas_->Change(order.partition);
  if (order.index != 0) return replica.raft().OnCommitted(order.index, order.term);
  if (!replica.Owns() || entry.proposed_in == replica.raft().term()) return;
  const auto proposed = replica.Propose(
      partition::EncodeCommand({.mutation = {}, .phase = partition::Check{order.id}}),
      context_.now);
  if (const auto* at = std::get_if<raft::Replica::Proposed>(&proposed))
    entry.proposed_in = at->term;
}

// Of the Checks that several owners may have logged for one order, the first counts.
void ReplicaChecks::OnApplied(PartitionId partition, const partition::CheckedState& state) {
  Entry& entry = EntryOf(partition, state.id);
  if (std::exchange(entry.has_state, true)) return;
  entry.job.state = state.snapshot;
  entry.report.index = state.snapshot->applied().index;
  entry.report.term = state.snapshot->applied().term;
  Report(entry);
  StartNext();
}

void ReplicaChecks::StartNext() {
  if (is_reading_) return;
  for (auto& [name, entry] : entries_) {
    if (!entry.asker || !entry.has_state || entry.report.is_done) continue;
    is_reading_ = entry.is_started = true;
    effects_.checks.push_back(entry.job);
    return entry.job.state.reset();
  }
}

void ReplicaChecks::OnChecked(const CheckResult& result) {
  is_reading_ = false;
  damage_.Note(result.files);
  damage_.Note(result.partition, result.digest.status());
  const auto found = entries_.find({result.partition, result.id});
  if (found != entries_.end() && found->second.is_started) {
    CheckReport& report = found->second.report;
    report.is_done = true;
    report.has_damaged_files = !result.files.ok();
    if (result.digest.ok()) report.digest = *result.digest;
    if (IsConclusive(result.files) && IsConclusive(result.digest.status())) {
      Report(found->second);
    } else {
      entries_.erase(found);  // The next order begins anew.
    }
  }
  StartNext();
}

void ReplicaChecks::Report(const Entry& entry) {
  if (!entry.asker || context_.topology->Find(*entry.asker) == nullptr) return;
  if (entry.has_state || entry.report.is_done) {
    CheckReport report = entry.report;
    report.is_outvoted = damage_.HasStoredMark(report.partition);
    outbox_.MembershipTo(*entry.asker).check_reports.push_back(report);
  }
}

void ReplicaChecks::ForgetOld() {
  std::erase_if(entries_, [this](const auto& each) { return each.second.until <= context_.now; });
}

}  // namespace kvd::node
