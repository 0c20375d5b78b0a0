// Replication from a leader to the other members: their progress, and the entries, snapshots and
// heartbeats (beats) that keep their logs equal to the leader's. Exists for one term.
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
  // All references must outlive this object. `round` is the number of the last beat that this
  // replica sent in an earlier term.
  Followers(const Replica::Options& options, Term term, uint64_t round, const LocalLog& log,
            Outbox& outbox)
      : options_(options), term_(term), log_(log), outbox_(outbox), round_(round) {}

  // Adds and drops followers to match the current configuration.
  void Follow(Instant now);

  // Returns a follower's replication progress; nullptr for a non-member, or for the leader itself.
  [[nodiscard]] const Progress* Find(ReplicaId member) const;
  [[nodiscard]] const Progress* FindOn(NodeId node) const;

  template <typename Holds>
  [[nodiscard]] bool Any(const Holds& holds) const {
    return std::ranges::any_of(
        followers_, [&](const auto& each) { return holds(each.first, each.second.progress); });
  }
  template <typename Holds>
  [[nodiscard]] bool All(const Holds& holds) const {
    return !Any(
        [&](ReplicaId member, const Progress& progress) { return !holds(member, progress); });
  }

  // See the methods of the same names in Replica.
  [[nodiscard]] Index NeededAfter() const;
  [[nodiscard]] std::optional<Index> PinnedAfter(Instant now) const;

  // Notes that followers may need messages. The next SendAll() sends them in one batch.
  void WantToSend() { wants_to_send_ = true; }
  void SendAll();

  // Sends a message without waiting for the disk, because a leader's term is already durable.
  void Send(const ReplicaDescriptor& to, decltype(Message::body) body);

  // Returns the next heartbeat for the member on `node`; nullopt if no member is on that node.
  // `is_current`: the leader has committed an entry of its term.
  [[nodiscard]] std::optional<Message> BeatFor(NodeId node, bool is_current);
  [[nodiscard]] uint64_t round() const { return round_; }

  // Handle a follower's reply. Return false if the reply is ignored or is a rejection.
  bool OnAppendReply(const AppendReply& reply, ReplicaId from, Instant now);
  bool OnBeatReply(const BeatReply& reply, ReplicaId from, Instant now);

  // See the methods of the same names in Replica.
  void OnLinkDown(NodeId node);
  [[nodiscard]] bool HoldBack(NodeId node, bool held);
  void OnFetched(ReplicaId follower, std::vector<storage::LogEntry> entries);
  void OnSnapshotAdvanced(ReplicaId follower, uint64_t bytes, Instant now);
  void OnSnapshotSent(ReplicaId follower, std::optional<SnapshotPoint> sent);

  [[nodiscard]] bool HasEffects() const {
    return wants_to_send_ || !fetches_.empty() || !snapshots_.empty();
  }
  [[nodiscard]] std::vector<Fetch> TakeFetches() { return std::exchange(fetches_, {}); }
  [[nodiscard]] std::vector<SnapshotWanted> TakeSnapshots() {
    return std::exchange(snapshots_, {});
  }

 private:
  struct Follower {
    ReplicaDescriptor member;
    Progress progress;
    bool confirm = false;  // The follower's acknowledgement was lost: send an empty append.
    bool install = false;  // Send an InstallRequest for the transferred snapshot.
    bool held = false;     // Gets no entries or snapshots; see Replica::HoldBack().
  };

  void SendTo(Follower& follower);
  [[nodiscard]] bool SendNext(Follower& follower);
  [[nodiscard]] bool IsInLog(const Progress& progress) const;
  void SendEntries(Follower& follower, std::vector<storage::LogEntry> entries);

  const Replica::Options& options_;
  const Term term_;
  const LocalLog& log_;
  Outbox& outbox_;
  std::map<ReplicaId, Follower> followers_;
  uint64_t round_;
  bool wants_to_send_ = false;
  std::vector<Fetch> fetches_;
  std::vector<SnapshotWanted> snapshots_;
};

}  // namespace kvd::raft
