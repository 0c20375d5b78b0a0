// The leader role: proposals, commitment, reads, configuration changes and leadership transfer.
// Exists for one term.
//
// Advance(), CommitByCounting() and OnAppendReply() return false if the leader must step down. The
// replica then calls Leave() and becomes a follower.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "common/clock.h"
#include "common/types.h"
#include "server/raft/election_timer.h"
#include "server/raft/followers.h"
#include "server/raft/local_log.h"
#include "server/raft/messages.h"
#include "server/raft/outbox.h"
#include "server/raft/reads.h"
#include "server/raft/replica.h"

namespace kvd::raft {

class Leader {
 public:
  // Appends Options::first_entry, because older entries commit only with an entry of this term. All
  // references must outlive this object. Heartbeats are numbered across terms, and `round` is the
  // number of the last one that this replica sent.
  Leader(const Replica::Options& options, const ElectionTimer& timer, Term term, uint64_t round,
         LocalLog& log, Outbox& outbox, ReadOutcomes& outcomes);

  // Reports all pending reads as lost, because the next leader may have newer data.
  void Leave();

  [[nodiscard]] Followers& followers() { return followers_; }
  [[nodiscard]] const Followers& followers() const { return followers_; }

  // See the methods of the same names in Replica.
  [[nodiscard]] bool Advance();
  [[nodiscard]] Instant NextWakeAt() const;
  [[nodiscard]] std::variant<Replica::Proposed, Replica::Refused> Propose(std::string payload);
  [[nodiscard]] std::variant<Replica::Proposed, Replica::ChangeRefused> ProposeChange(
      const Replica::Change& change);
  void Read(ReadId read);
  [[nodiscard]] std::optional<Index> ReadIndexIf(Replica::IsInTerm is_in_term) const;
  [[nodiscard]] std::optional<Message> BeatFor(NodeId node, Instant now);
  [[nodiscard]] std::optional<Instant> ConfirmedAt(Instant now) const;
  [[nodiscard]] bool WantsBeat() const;
  [[nodiscard]] bool IsQuietWith(NodeId node) const;
  [[nodiscard]] bool IsQuiet() const;
  [[nodiscard]] Lag LagOn(NodeId node) const;
  [[nodiscard]] bool Transfer(ReplicaId to);
  [[nodiscard]] bool IsTransferring() const { return transfer_.has_value(); }
  [[nodiscard]] bool IsServing() const { return HasCommittedInTerm() && !IsTransferring(); }
  [[nodiscard]] std::optional<Replica::Progress> ProgressOf(ReplicaId member) const;

  // Commits the entries that are durable on a majority. Call after each local write completes.
  [[nodiscard]] bool CommitByCounting();

  [[nodiscard]] bool OnAppendReply(const AppendReply& reply, ReplicaId from);
  void OnBeatReply(const BeatReply& reply, ReplicaId from);

 private:
  struct Transferring {
    ReplicaId to;
    Instant until;
    bool timeout_now_sent = false;
  };

  Replica::Proposed Append(storage::EntryKind kind, std::string payload);
  [[nodiscard]] bool AfterCommit();
  [[nodiscard]] bool HasCommittedInTerm() const { return log_.commit() >= own_term_from_; }
  [[nodiscard]] uint64_t AnsweredRound() const;
  void ConfirmReads();
  [[nodiscard]] bool IsAtRest() const;
  void MaybeSendTimeoutNow();
  [[nodiscard]] Index MatchOf(ReplicaId member) const;
  [[nodiscard]] bool MayBeActive(ReplicaId member) const;
  [[nodiscard]] bool IsActive(ReplicaId member) const;

  // Membership changes, implemented in change.cc.
  [[nodiscard]] std::optional<Replica::ChangeRefused> WhyNot(const Replica::Change& change,
                                                             const Configuration& next) const;
  [[nodiscard]] bool IsCaughtUp(const Configuration& next) const;
  void CheckChange(const Replica::Change& change) const;
  void LeaveJoint();
  void TransferToSuccessor();

  const Replica::Options& options_;
  const ElectionTimer& timer_;
  const Term term_;
  LocalLog& log_;
  ReadOutcomes& outcomes_;
  Followers followers_;
  Reads reads_;
  Index own_term_from_ = 0;  // The index of the first entry of this term.
  uint64_t uncommitted_bytes_ = 0;
  Instant check_quorum_at_;
  std::optional<Transferring> transfer_;

  // One heartbeat at a time is timed: its round, and when it was sent.
  std::optional<std::pair<uint64_t, Instant>> timed_beat_;
  std::optional<Instant> confirmed_at_;  // When the timed heartbeat before that one was sent.
};

}  // namespace kvd::raft
