#include "server/node/scan/shard_confirmer.h"

#include <algorithm>
#include <iterator>

#include "common/sabotage.h"
#include "server/node/core/shard.h"
#include "server/node/replicas/group_members.h"

namespace kvd::node {

void ShardConfirmer::OnOrder(const ConfirmOrder& order) {
  ++unanswered_;
  if (!replicas_) return Reply({order.number}, {.has_failed = true});
  if (order.commits.empty()) return waiting_.push_back(order.number);
  Apply({order.number}, order.commits);
}

void ShardConfirmer::ConfirmOnly(uint64_t number, std::span<const PartitionId> partitions) {
  ++unanswered_;
  if (waiting_.empty()) waiting_for_.assign(context_.topology->partitions(), false);
  waiting_.push_back(number);
  for (const PartitionId partition : partitions) waiting_for_[partition.value] = true;
}

bool ShardConfirmer::CanAdvance() const {
  if (asking_.empty() ? !waiting_.empty() : indexes_.is_answered()) return true;
  const auto has_progress = [this](const Applying& one) { return IsApplied(one.unapplied.back()); };
  return FirstTimeout() <= context_.now || std::ranges::any_of(applying_, has_progress);
}

Instant ShardConfirmer::FirstTimeout() const {
  Instant first = asking_.empty() ? Instant::max() : asking_until_;
  for (const Applying& one : applying_) first = std::min(first, one.until);
  return first;
}

void ShardConfirmer::Settle() {
  indexes_.AnswerQuestions();
  for (auto at = applying_.begin(); at != applying_.end();) {
    at = TryFinish(*at) ? applying_.erase(at) : std::next(at);
  }
  if (asking_.empty() && !waiting_.empty()) AskPeers();
  if (asking_.empty()) return;
  if (indexes_.is_answered()) {
    const auto commits = indexes_.Collect(asking_for_);
    if (commits) return Apply(std::exchange(asking_, {}), *commits);  // Changes replicas.
  } else if (context_.now < asking_until_) {
    return;
  }
  Reply(std::exchange(asking_, {}), {.has_failed = true});
  Reply(std::exchange(waiting_, {}), {.has_failed = true});
}

void ShardConfirmer::AskPeers() {
  asking_.swap(waiting_);
  asking_until_ = context_.now + kIndexTimeout + 2 * replicas_->longest_round_trip();
  asking_for_.clear();
  for (uint32_t p = 0; p < waiting_for_.size(); ++p) {
    if (waiting_for_[p]) asking_for_.push_back(PartitionId{p});
  }
  std::vector<NodeId> reachable = asking_for_.empty() ? peers_->ids() : PeersToAsk();
  std::erase_if(reachable, [this](NodeId peer) { return !peers_->IsReachable(peer); });
  indexes_.Ask(next_question_, reachable);
  next_question_ += context_.shard.count;
}

// The owners of `asking_for_`, and the further voters that each group needs for a majority.
std::vector<NodeId> ShardConfirmer::PeersToAsk() const {
  std::vector<NodeId> nodes = {context_.self};
  const auto is_asked = [&](const raft::ReplicaDescriptor& voter) -> Index {
    return std::ranges::find(nodes, voter.node) != nodes.end() ? 1 : 0;
  };
  for (const PartitionId partition : asking_for_) {
    const raft::Replica* replica = replicas_->Find(partition);
    const auto leader = replica != nullptr ? replica->leader() : std::nullopt;
    if (!leader) return peers_->ids();
    if (is_asked(*leader) == 0) nodes.push_back(leader->node);
  }
  const auto distance_to = [this](NodeId peer) { return peers_->DistanceTo(peer); };
  for (const PartitionId partition : asking_for_) {
    if (nodes.size() >= context_.topology->members.size()) break;
    const raft::Replica& replica = *replicas_->Find(partition);
    if (replica.configuration().MajorityIndex(is_asked) != 0) continue;
    const bool leads = replica.role() == raft::Role::kLeader;
    for (const raft::ReplicaDescriptor& voter :
         leads ? NearestMajority(replica, distance_to) : replica.configuration().All()) {
      if (is_asked(voter) == 0) nodes.push_back(voter.node);
    }
  }
  std::erase(nodes, context_.self);
  return nodes;
}

// Whether a sound replica here has applied `commit`, or should do so soon.
bool ShardConfirmer::CanRead(const Commit& commit) const {
  const LocalReplica* replica = replicas_->Get(commit.partition);
  return replica != nullptr && replica->is_sound() &&
         (replica->applied() >= commit.index || replica->Votes());
}

bool ShardConfirmer::IsApplied(const Commit& commit) const {
  const LocalReplica* replica = replicas_->Get(commit.partition);
  return replica != nullptr && replica->applied() >= commit.index;
}

void ShardConfirmer::Apply(Orders orders, const std::vector<Commit>& commits) {
  Applying applying{std::move(orders), context_.now + kMaxLag + replicas_->longest_round_trip()};
  applying.answer.here.reserve(commits.size());
  for (Commit commit : commits) {
    if (!CanRead(commit)) {
      applying.answer.elsewhere.push_back(commit);
      continue;
    }
    if (IsBroken(Rule::kScanSkipsApplying)) commit.index = 0;
    applying.answer.here.push_back(commit);
    if (IsApplied(commit)) continue;
    // A follower would learn of the commit, and apply it, only with the next heartbeat.
    replicas_->Change(commit.partition)->raft().OnCommitted(commit.index, commit.term);
    applying.unapplied.push_back(commit);
  }
  if (applying.unapplied.empty()) return Reply(applying.orders, std::move(applying.answer));
  applying_.push_back(std::move(applying));
}

// Returns false if the orders still have to wait. Replicas may have left or met damage meanwhile.
bool ShardConfirmer::TryFinish(Applying& applying) {
  std::erase_if(applying.unapplied, [this](const Commit& commit) { return IsApplied(commit); });
  if (!applying.unapplied.empty() && context_.now < applying.until) return false;
  const auto can_read = [this](const Commit& commit) { return CanRead(commit); };
  if (applying.unapplied.empty() && std::ranges::all_of(applying.answer.here, can_read)) {
    Reply(applying.orders, std::move(applying.answer));
  } else {
    Reply(applying.orders, {.has_failed = true});
  }
  return true;
}

void ShardConfirmer::Reply(const Orders& orders, Confirmation answer) {
  unanswered_ -= orders.size();
  const Shard& shard = context_.shard;
  if (shard.count > 1) {
    answer.times.reserve(answer.here.size());
    for (const Commit& one : answer.here) {
      answer.times.push_back({one.partition, expiry_.NowForReads(one.partition), context_.now});
    }
  }
  for (const uint64_t number : orders) {
    answer.number = number;
    const uint32_t asker = ShardOfNumber(number, shard.count);
    asker == shard.index ? own_.push_back(answer) : effects_.shard_mail.SendTo(asker, answer);
  }
}

}  // namespace kvd::node
