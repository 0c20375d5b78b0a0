// The follower role: entries, heartbeats and snapshots. Snapshot data is sent outside this module.
#include <algorithm>

#include "common/sabotage.h"
#include "server/raft/state.h"

namespace kvd::raft {

// Records the sender as the leader. Returns false if this term already has another leader, which is
// a protocol violation. REQUIRES: `message` is of the current term.
bool Replica::State::HeardLeader(const Message& message, NodeId node) {
  if (leader.has_value() && leader->id != message.from) return false;
  const ReplicaDescriptor sender{message.from, node};
  if (role != Role::kFollower || leader != sender) BecomeFollower(term, sender);
  timer.OnLeaderHeard();
  return true;
}

void Replica::State::OnAppendRequest(const AppendRequest& request, const Message& message,
                                     NodeId node) {
  if (!HeardLeader(message, node) || log.IsInstalling()) return;
  if (request.previous_index < log.commit()) return AcceptUpTo(log.commit(), message.from, node);
  if (log.entries().TermAt(request.previous_index) != request.previous_term) {
    const Position hint = log.entries().LastWithin({request.previous_index, request.previous_term});
    return Send(message.from, node,
                AppendReply{.accepted = false,
                            .index = request.previous_index,
                            .hint_index = hint.index,
                            .hint_term = hint.term});
  }
  log.Take(request.entries);
  const Index matched = request.previous_index + request.entries.size();
  log.CommitTo(std::min(request.commit, matched));
  if (awaited_commit) OnCommitted(*awaited_commit);
  // Entries stay in memory until they are applied. A follower that catches up acknowledges them
  // only then, so that the leader's window bounds that memory. They are committed already.
  const bool catches_up =
      request.commit >= matched && (!request.entries.empty() || !unacknowledged.empty());
  if (!catches_up || matched <= log.entries().applied()) {
    unacknowledged.clear();
    return AcceptUpTo(matched, message.from, node);
  }
  if (unacknowledged.empty() || unacknowledged.back() < matched) unacknowledged.push_back(matched);
  log.ApplySoon();
}

bool Replica::State::AcknowledgeApplied() {
  const auto unapplied = std::ranges::upper_bound(unacknowledged, log.entries().applied());
  if (unapplied == unacknowledged.begin()) return false;
  const Index index = *(unapplied - 1);
  unacknowledged.erase(unacknowledged.begin(), unapplied);
  if (role != Role::kFollower || !leader.has_value()) return false;
  AcceptUpTo(index, leader->id, leader->node);
  return true;
}

// A log that has a committed entry also has all those before it.
void Replica::State::OnCommitted(Position entry) {
  if (awaited_commit && awaited_commit->index <= entry.index) awaited_commit.reset();
  if (leadership || log.IsInstalling()) return;
  if (entry.index > log.commit() && log.entries().TermAt(entry.index) != entry.term) {
    if (!awaited_commit) awaited_commit = entry;
    return;
  }
  log.CommitTo(entry.index);
  log.ApplySoon();
}

void Replica::State::AcceptUpTo(Index index, ReplicaId to, NodeId node) {
  const uint64_t number = IsBroken(Rule::kRaftAckBeforeSync) ? 0 : log.durability().NumberOf(index);
  Send(to, node, AppendReply{.accepted = true, .index = index}, number);
}

// Handles a heartbeat. If beat.commit is beyond the end of this log, this replica has lost entries.
// It then commits nothing, and the leader sees the loss from `last` in the reply.
void Replica::State::OnBeat(const Beat& beat, const Message& message, NodeId node) {
  if (!HeardLeader(message, node)) return;
  if (!log.IsInstalling() && beat.commit <= log.last()) log.CommitTo(beat.commit);
  log.ApplySoon();
  log.SetNeededAfter(beat.needed_after);
  Send(message.from, node, BeatReply{.round = beat.round, .last = log.last()});
}

void Replica::State::OnInstallRequest(const InstallRequest& request, const Message& message,
                                      NodeId node) {
  if (!HeardLeader(message, node)) return;
  if (log.IsInstalling()) return;  // The leader will retry.
  const SnapshotPoint& snapshot = request.snapshot;
  if (snapshot.index <= log.commit()) return AcceptUpTo(log.commit(), message.from, node);
  if (log.entries().TermAt(snapshot.index) == snapshot.term) {
    log.CommitTo(snapshot.index);
    return AcceptUpTo(snapshot.index, message.from, node);
  }
  log.BeginInstall(snapshot);
}

void Replica::State::OnInstalled(const SnapshotPoint& snapshot) {
  log.OnInstalled(snapshot);
  timer.Restart();
  if (leader.has_value()) AcceptUpTo(snapshot.index, leader->id, leader->node);
}

void Replica::State::OnInstallFailed() {
  const SnapshotPoint wanted = log.OnInstallFailed();
  if (!leader.has_value()) return;
  Send(leader->id, leader->node,
       AppendReply{.accepted = false,
                   .index = wanted.index,
                   .hint_index = log.last(),
                   .hint_term = log.entries().last_term()});
}

}  // namespace kvd::raft
