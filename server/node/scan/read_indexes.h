// Raft's ReadIndex for all partitions of a shard, with one question to each peer.
//
// A peer answers with the commit indexes of the partitions that it owns. They count if a majority
// of each group was in the owner's term at some time after the question. Digests show that
// (follower_digests.h): the question has this node's, and each answer has its sender's for all
// other nodes. An owner thus asks nobody. It names the witnesses that it counts on, and this node
// compares that with their answers.
//
// If a peer has another shard count, all its shards answer. Digests are sums, so their answers add
// up to one. No such shard can check the question's digest, so each names this node as a witness.
//
// Pure. Threading: confined to the node.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/shard.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/follower_digests.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class ReadIndexes {
 public:
  ReadIndexes(const Context& context, PeerOutbox& outbox, const std::optional<Replicas>& replicas,
              FollowerDigests& digests)
      : context_(context), outbox_(outbox), replicas_(replicas), digests_(digests) {}

  // A question of a peer, or its answer, with RollCall::for_scans.
  void OnMessage(NodeId peer, RollCall message);

  [[nodiscard]] bool has_questions() const { return !questions_.empty(); }
  [[nodiscard]] bool is_answered() const { return awaited_.empty(); }

  // The rest REQUIRES: the replicas have not changed since Replicas::Collect().

  void AnswerQuestions();

  // Replaces the previous question. `number` is unique, even across restarts.
  void Ask(uint64_t number, const std::vector<NodeId>& peers);

  // The read indexes of the partitions `only`, or of all if that list is empty, in their order.
  // Returns nullopt if one of them has no confirmed owner.
  [[nodiscard]] std::optional<std::vector<Commit>> Collect(std::span<const PartitionId> only);

 private:
  [[nodiscard]] RollCall AnswerTo(NodeId peer, RollCall question);
  void AddCommits(NodeId asker, Shard shard, RollCall& answer);
  [[nodiscard]] bool IsWitnessed(NodeId owner, const RollCall& answer);

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Replicas>& replicas_;
  FollowerDigests& digests_;

  std::vector<std::pair<NodeId, RollCall>> questions_;
  uint64_t number_ = 0;
  std::map<NodeId, std::bitset<kMaxShards>> awaited_;  // With those shards that have answered.
  std::map<NodeId, RollCall> answers_;
};

}  // namespace kvd::node
