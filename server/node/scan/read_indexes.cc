#include "server/node/scan/read_indexes.h"

#include <algorithm>

namespace kvd::node {
namespace {

void AddAnswerOfShard(const RollCall& answer, RollCall& sum) {
  sum.digest += answer.digest;
  sum.commits.insert(sum.commits.end(), answer.commits.begin(), answer.commits.end());
  for (const Witness& witness : answer.witnesses) {
    const auto known = std::ranges::find(sum.witnesses, witness.node, &Witness::node);
    if (known == sum.witnesses.end()) {
      sum.witnesses.push_back(witness);
    } else {
      known->following += witness.following;
      known->led += witness.led;
    }
  }
}

}  // namespace

void ReadIndexes::OnMessage(NodeId peer, RollCall message) {
  if (!message.is_answer) {
    questions_.emplace_back(peer, std::move(message));
    return;
  }
  const auto awaited = awaited_.find(peer);
  if (message.number != number_ || awaited == awaited_.end()) return;
  auto& shards = awaited->second;
  if (shards[message.shard.index]) return;
  shards[message.shard.index] = true;
  AddAnswerOfShard(message, answers_[peer]);
  if (message.shard == context_.shard || shards.count() == message.shard.count) {
    awaited_.erase(awaited);
  }
}

void ReadIndexes::Ask(uint64_t number, const std::vector<NodeId>& peers) {
  number_ = number;
  awaited_.clear();
  answers_.clear();
  for (const NodeId peer : peers) {
    awaited_.try_emplace(peer);
    RollCall question{.number = number,
                      .shard = context_.shard,
                      .digest = digests_.Following(peer, context_.shard),
                      .for_scans = true};
    for (const NodeId other : peers) {
      if (other != peer) question.witnesses.push_back({other});
    }
    outbox_.FrameTo(peer).roll_calls.push_back(std::move(question));
  }
}

void ReadIndexes::AnswerQuestions() {
  for (auto& [peer, question] : std::exchange(questions_, {})) {
    outbox_.FrameTo(peer).roll_calls.push_back(AnswerTo(peer, std::move(question)));
  }
}

RollCall ReadIndexes::AnswerTo(NodeId peer, RollCall question) {
  RollCall answer{.number = question.number,
                  .shard = context_.shard,
                  .is_answer = true,
                  .digest = digests_.Following(peer, question.shard),
                  .for_scans = true};
  const Shard shard = question.shard;
  answer.witnesses = std::move(question.witnesses);
  for (Witness& witness : answer.witnesses) {
    witness.following = digests_.Following(witness.node, shard);
  }
  if (shard != context_.shard) {
    // The sum for a witness needs this shard's digest, even if only another shard counts on it.
    answer.witnesses.push_back({peer});
    for (Witness& witness : answer.witnesses) witness.led = digests_.Led(witness.node, shard);
  } else if (question.digest != digests_.Led(peer, shard)) {
    return answer;
  }
  AddCommits(peer, shard, answer);
  return answer;
}

// Counts on witnesses only where this node and the asker are no majority.
void ReadIndexes::AddCommits(NodeId asker, Shard shard, RollCall& answer) {
  const auto is_asker = [&](const raft::ReplicaDescriptor& voter) { return voter.node == asker; };
  const auto count_on = [&](const raft::ReplicaDescriptor& voter) {
    const auto witness = std::ranges::find(answer.witnesses, voter.node, &Witness::node);
    if (witness == answer.witnesses.end()) return is_asker(voter);
    if (witness->led == 0) witness->led = digests_.Led(voter.node, shard);
    return witness->led != 0;
  };
  answer.commits.reserve(replicas_->led().all().size());
  for (const LocalReplica* leader : replicas_->led().all()) {
    if (!shard.Holds(leader->partition())) continue;
    auto index = leader->raft().ReadIndexIf(is_asker);
    if (!index) index = leader->raft().ReadIndexIf(count_on);
    if (index) answer.commits.push_back({leader->partition(), leader->raft().term(), *index});
  }
}

bool ReadIndexes::IsWitnessed(NodeId owner, const RollCall& answer) {
  return std::ranges::all_of(answer.witnesses, [&](const Witness& expected) {
    if (expected.led == 0) return true;
    if (expected.node == context_.self) {
      return digests_.Following(owner, context_.shard) == expected.led;
    }
    const auto other = answers_.find(expected.node);
    if (other == answers_.end()) return false;
    const auto said = std::ranges::find(other->second.witnesses, owner, &Witness::node);
    return said != other->second.witnesses.end() && said->following == expected.led;
  });
}

std::optional<std::vector<Commit>> ReadIndexes::Collect(std::span<const PartitionId> only) {
  const Shard& shard = context_.shard;
  const uint32_t partitions = context_.topology->partitions();
  std::vector<Commit> commits((partitions + shard.count - 1 - shard.index) / shard.count);
  const auto note = [&](const Commit& commit) {
    if (commit.partition.value >= partitions || !shard.Holds(commit.partition)) return;
    Commit& known = commits[commit.partition.value / shard.count];
    if (known.index < commit.index) known = commit;
  };
  std::vector<NodeId> following;
  for (const auto& [peer, answer] : answers_) {
    if (answer.digest == digests_.Led(peer, shard)) following.push_back(peer);
    if (IsWitnessed(peer, answer)) std::ranges::for_each(answer.commits, note);
  }
  const auto follows = [&](const raft::ReplicaDescriptor& voter) {
    return std::ranges::count(following, voter.node) > 0;
  };
  for (const LocalReplica* leader : replicas_->led().all()) {
    const raft::Replica& replica = leader->raft();
    note({leader->partition(), replica.term(), replica.ReadIndexIf(follows).value_or(0)});
  }
  if (!only.empty()) {
    const std::vector<Commit> all = std::exchange(commits, {});
    commits.reserve(only.size());
    for (const PartitionId partition : only) commits.push_back(all[partition.value / shard.count]);
  }
  if (std::ranges::count(commits, Index{0}, &Commit::index) > 0) return std::nullopt;
  return commits;
}

}  // namespace kvd::node
