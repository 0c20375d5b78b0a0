// The members that a leader feeds, each with what it is known to have, and the requests that keep
// their logs equal to the leader's: entries, snapshots and heartbeats (beats). Lives for one term.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/raft/follower_progress.h"
#include "server/raft/local_log.h"
#include "server/raft/messages.h"
#include "server/raft/outbox.h"
#include "server/raft/replica.h"

namespace kvd::raft {

class Followers {
 public:
  // Everything referred to must outlive it. `round`: of the newest beat that this replica sent in
  // an earlier term.
  Followers(const Replica::Options& options, Term term, uint64_t round, const LocalLog& log,
            Outbox& outbox)
      : options_(options), term_(term), log_(log), outbox_(outbox), round_(round) {}

  // Feeds the members of the configuration in force, and nobody else.
  void Follow(Instant now);

  // nullptr: not a member, or the leader itself.
  [[nodiscard]] const Progress* Find(ReplicaId member) const;
  [[nodiscard]] const Progress* FindOn(NodeId node) const;

  // See Replica::HoldBack(). REQUIRES: it is fed.
  [[nodiscard]] bool IsHeld(ReplicaId member) const { return fed_.at(member).held; }

  // Whether `holds` is true of some member, or of all.
  template <typename Holds>
  [[nodiscard]] bool Any(const Holds& holds) const {
    return std::ranges::any_of(
        fed_, [&](const auto& each) { return holds(each.first, each.second.progress); });
  }
  template <typename Holds>
  [[nodiscard]] bool All(const Holds& holds) const {
    return !Any(
        [&](ReplicaId member, const Progress& progress) { return !holds(member, progress); });
  }

  // Something may be to be sent: SendAll() does it, for everything that happened since.
  void WantToSend() { wants_to_send_ = true; }
  void SendAll();

  // A request outside of the log. A leader's term is durable since its election.
  void Send(const ReplicaDescriptor& to, decltype(Message::body) body);

  // The line for `node` in the next frame; nullopt: no member there. `is_current`: an entry of this
  // term is committed.
  [[nodiscard]] std::optional<Message> BeatFor(NodeId node, bool is_current);
  [[nodiscard]] uint64_t round() const { return round_; }

  // Answers. False: ignored, or a refusal.
  bool OnAppendReply(const AppendReply& reply, ReplicaId from, Instant now);
  bool OnBeatReply(const BeatReply& reply, ReplicaId from, Instant now);

  // See Replica.
  void OnLinkDown(NodeId node);
  [[nodiscard]] bool HoldBack(NodeId node, bool held);
  void OnFetched(ReplicaId follower, std::vector<storage::LogEntry> entries);
  void OnSnapshotSent(ReplicaId follower, std::optional<SnapshotPoint> sent);

  [[nodiscard]] bool HasEffects() const {
    return wants_to_send_ || !fetches_.empty() || !snapshots_.empty();
  }
  [[nodiscard]] std::vector<Fetch> TakeFetches() { return std::exchange(fetches_, {}); }
  [[nodiscard]] std::vector<SnapshotWanted> TakeSnapshots() {
    return std::exchange(snapshots_, {});
  }

 private:
  struct Fed {
    ReplicaDescriptor member;
    Progress progress;
    bool confirm = false;  // Ask whether what was sent is there.
    bool install = false;  // Ask to install the snapshot that was sent.
    bool held = false;     // See HoldBack().
  };

  void SendTo(Fed& fed);
  [[nodiscard]] bool SendNext(Fed& fed);
  void SendEntries(Fed& fed, std::vector<storage::LogEntry> entries);

  const Replica::Options& options_;
  const Term term_;
  const LocalLog& log_;
  Outbox& outbox_;
  std::map<ReplicaId, Fed> fed_;
  uint64_t round_;
  bool wants_to_send_ = false;
  std::vector<Fetch> fetches_;
  std::vector<SnapshotWanted> snapshots_;
};

}  // namespace kvd::raft
