// The state of one replica, private to this module. It implements the follower and candidate roles;
// the leader role is in Leader.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <optional>
#include <vector>

#include "server/raft/ballot.h"
#include "server/raft/election_timer.h"
#include "server/raft/leader.h"
#include "server/raft/local_log.h"
#include "server/raft/outbox.h"
#include "server/raft/reads.h"
#include "server/raft/replica.h"

namespace kvd::raft {

struct Replica::State {
  State(Options given, const Restored& restored, Instant start);

  // replica.cc: message dispatch, and logic common to all roles.
  void Step(const Message& message, NodeId node);
  void StepHigherTerm(const Message& message, NodeId node);
  void AnswerLowerTerm(const Message& message, NodeId node);
  void Dispatch(const Message& message, NodeId node);
  void BecomeFollower(Term new_term, std::optional<ReplicaDescriptor> new_leader);
  void OnDurable(uint64_t number);
  void OnLinkDown(NodeId node);
  [[nodiscard]] bool HasEffects() const;
  [[nodiscard]] ReplicaEffects TakeEffects();

  // Sends a message once the current term and vote are durable, and also the log write with the
  // sequence number `number` (0: none).
  void Send(ReplicaId to, NodeId node, decltype(Message::body) body, uint64_t number = 0);
  void SendInTerm(Term in_term, ReplicaId to, NodeId node, decltype(Message::body) body,
                  uint64_t number = 0);

  // election.cc: time, suspicion, campaigns, votes.
  void Advance();
  [[nodiscard]] Instant NextWakeAt() const;
  [[nodiscard]] bool CanCampaign() const;
  [[nodiscard]] bool HearsLeader() const;
  void Suspect(Duration delay);
  void StartPreVote();
  void StartElection(bool transfer);
  void AskVoters(const VoteRequest& request, Term in_term);
  void AskVoter(const ReplicaDescriptor& voter, VoteRequest request, Term in_term);
  void CountOwnVote();
  void CountVotes();
  void BecomeLeader();
  void LearnConfiguration(const VoteRequest& request);
  void OnVoteRequest(const VoteRequest& request, const Message& message, NodeId node);
  [[nodiscard]] bool MayVoteFor(const VoteRequest& request, const Message& message) const;
  [[nodiscard]] bool GoesBefore(const VoteRequest& rival, const Message& message) const;
  void OnVoteReply(const VoteReply& reply, const Message& message);
  void OnTimeoutNow(const Message& message);

  // follower.cc: requests from the leader.
  [[nodiscard]] bool HeardLeader(const Message& message, NodeId node);
  void OnAppendRequest(const AppendRequest& request, const Message& message, NodeId node);
  void AcceptUpTo(Index index, ReplicaId to, NodeId node);
  [[nodiscard]] bool AcknowledgeApplied();
  void OnCommitted(Position entry);
  void OnBeat(const Beat& beat, const Message& message, NodeId node);
  void OnInstallRequest(const InstallRequest& request, const Message& message, NodeId node);
  void OnInstalled(const SnapshotPoint& snapshot);
  void OnInstallFailed();

  [[nodiscard]] const Configuration& configuration() const { return log.configuration(); }
  [[nodiscard]] ReplicaId id() const { return options.self.id; }

  Options options;
  ElectionTimer timer;
  Term term;
  ReplicaId vote;
  Role role = Role::kFollower;
  std::optional<ReplicaDescriptor> leader;
  LocalLog log;
  Outbox outbox;
  std::optional<Position> awaited_commit;  // A committed entry that the log does not have yet.
  // The last indexes of the appends that are acknowledged once they are applied, ascending.
  std::vector<Index> unacknowledged;

  Ballot ballot;
  // Set while a candidate's vote for itself is not durable: the number of the write that saves it.
  std::optional<uint64_t> own_vote;

  std::optional<Leader> leadership;
  uint64_t round = 0;  // The number of the last heartbeat sent as a former leader.

  std::optional<ElectionCause> election_begun;
  ReadOutcomes outcomes;
};

}  // namespace kvd::raft
