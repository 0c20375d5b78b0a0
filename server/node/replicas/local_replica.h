// One replica on this node: the raft::Replica, and the node's state about it, such as the writes
// and proposals in flight, the freshness and size of the data, and the current leader. The rest of
// the node queries a single group through this class.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/counts.h"
#include "server/node/core/messages.h"
#include "server/node/replicas/recovery.h"
#include "server/node/replicas/timeline.h"
#include "server/raft/replica.h"

namespace kvd::node {

using IsAlive = std::function<bool(NodeId)>;

class LocalReplica {
 public:
  struct Size {
    uint64_t keys = 0;
    uint64_t bytes = 0;  // Keys plus values.
  };

  // `order`: the nodes that should have a replica of the partition, in ring order.
  LocalReplica(const raft::Replica::Options& options, const RecoveredReplica& found,
               std::vector<NodeId> order, Instant now);

  [[nodiscard]] PartitionId partition() const { return partition_; }
  [[nodiscard]] Index first_index() const { return first_index_; }
  [[nodiscard]] const raft::Replica& raft() const { return raft_; }
  [[nodiscard]] raft::Replica& raft() { return raft_; }

  void SetOrder(std::vector<NodeId> order) { order_ = std::move(order); }
  [[nodiscard]] const std::vector<NodeId>& order() const { return order_; }

  // The size that the store last reported. Initially that found at startup.
  void SetSize(Size size) { size_ = size; }
  [[nodiscard]] const Size& size() const { return size_; }

  [[nodiscard]] Index applied() const { return applied_; }

  // It only gets worse, until a snapshot is installed.
  void Worsen(Soundness soundness) { soundness_ = std::max(soundness_, soundness); }
  [[nodiscard]] Soundness soundness() const { return soundness_; }
  [[nodiscard]] bool is_sound() const { return soundness_ == Soundness::kSound; }
  [[nodiscard]] bool MayServe() const { return soundness_ < Soundness::kOutvoted; }
  [[nodiscard]] bool is_halted() const { return soundness_ == Soundness::kHalted; }

  // Whether requests for the partition are executed here. An outvoted or halted leader only hands
  // over.
  [[nodiscard]] bool Owns() const { return raft_.role() == raft::Role::kLeader && MayServe(); }

  // The reigns of the applied entries. SetHistory() may run ahead of applied() within one event.
  void SetHistory(partition::SharedHistory history) { history_ = std::move(history); }
  [[nodiscard]] const partition::History& history() const;

  // Maps times to log indexes. Installing a snapshot empties it.
  [[nodiscard]] const Timeline& timeline() const { return timeline_; }
  [[nodiscard]] Timeline& timeline() { return timeline_; }

  [[nodiscard]] const raft::Configuration& initial() const { return initial_; }

  // Handles a Raft message from `peer`. If it is from the leader, it shows the leader's state as of
  // `settled` or later, by this node's clock (Instant::min(): unknown). Returns false if there are
  // no effects to collect.
  bool Step(const raft::Message& message, NodeId peer, Instant settled, Instant now);

  [[nodiscard]] std::variant<raft::Replica::Proposed, raft::Replica::Refused> Propose(
      std::string payload, Instant now);

  // Makes Propose() refuse until `until`, as during a transfer of leadership.
  void PauseUntil(Instant until) { paused_until_ = until; }

  // Whether this replica leads, and has applied an entry of its own term. It then knows all that
  // earlier leaders have committed.
  [[nodiscard]] bool Reigns() const { return Owns() && raft_.TermAt(applied_) == raft_.term(); }

  // The timings of an entry that was proposed here and is not applied yet; nullopt: unknown.
  [[nodiscard]] std::optional<Proposals::One> Trace(Index index) const {
    return proposals_.Find(index);
  }
  [[nodiscard]] std::optional<Instant> OldestProposal() const { return proposals_.oldest(); }

  // These call the raft::Replica methods of the same names. OnSnapshotSent() fills in the initial
  // configuration if the snapshot has none, which means that it predates all membership changes.
  void OnDurable(uint64_t number, Instant now);
  [[nodiscard]] bool OnApplied(LogTime applied);
  void OnSnapshotSent(ReplicaId follower, std::optional<raft::SnapshotPoint> sent);
  void OnInstalled(const raft::SnapshotPoint& snapshot);

  // Records a flush of the store. The replica needs no entries up to flushed(), and watchers need
  // none up to disposable(), which is `kept` flushes behind. Both are 0 while unknown.
  void OnFlushed(Index through, uint64_t log_bytes, size_t kept);
  [[nodiscard]] Index flushed() const { return flushed_.empty() ? disposable_ : flushed_.back(); }
  [[nodiscard]] Index disposable() const { return disposable_; }

  // What may go for lack of room: that, and what was applied before the start.
  [[nodiscard]] Index releasable() const {
    return std::max(disposable_, std::min(applied_at_start_, flushed()));
  }

  // Forgets the entries up to `through`. REQUIRES: raft().first() <= through <= flushed().
  void Truncate(Index through);

  // Estimates of the size of the log, and of a snapshot.
  [[nodiscard]] uint64_t log_bytes() const { return log_bytes_; }
  [[nodiscard]] uint64_t LogBytesAfter(Index index) const;
  [[nodiscard]] uint64_t SnapshotBytes() const;

  // For a leader: an estimate of what `member` has yet to receive. That is committed entries, and
  // the share of size().bytes that its snapshot has not brought yet.
  [[nodiscard]] uint64_t BytesBehind(ReplicaId member) const;

  [[nodiscard]] raft::ReplicaEffects TakeEffects(Instant now, GroupCounts& counts);

  // Returns whether the leader, or this replica's readiness to serve as leader, has changed since
  // the last call.
  [[nodiscard]] bool NoteLeader(Instant now);

  // Returns the previous configuration if a new one has been committed since the last call.
  [[nodiscard]] std::optional<raft::Configuration> TakeReplaced();

  // Makes every node heartbeat carry this group's Raft heartbeat, until the group is idle again.
  void SetBusy() { busy_ = true; }

  // Adds this leader's Raft heartbeat to `frame`. An idle group adds it only if `is_turn` is set.
  void Beat(NodeId peer, bool is_turn, Frame& frame, Instant now);

  // When committed entries last went to the applier.
  [[nodiscard]] Instant committed_at() const { return committed_at_; }

  [[nodiscard]] raft::Lag LagOn(NodeId peer) const;

  // Whether this replica was the leader at the last NoteLeader().
  [[nodiscard]] bool Leads() const { return leader_ == raft_.self(); }

  // A time such that this follower has applied all entries committed before it; nullopt: unknown.
  [[nodiscard]] std::optional<Instant> applied_as_of() const { return as_of_; }

  // Whether this follower may serve stale reads. It normally must know how old its data is. A voter
  // that does not know serves them anyway if no majority of its group is alive.
  [[nodiscard]] bool ServesStaleReads(const IsAlive& is_alive) const {
    return is_sound() && (as_of_ || (Votes() && !HasMajority(is_alive)));
  }

  // When the oldest log write in flight was issued; nullopt: there is none.
  [[nodiscard]] std::optional<Instant> OldestWrite() const;

  // Whether this replica leads, or is a member that has heard from its leader within `timeout`.
  [[nodiscard]] bool IsInTouch(Instant now, Duration timeout) const;

  // Whether this replica is a voter in the last committed configuration.
  [[nodiscard]] bool Votes() const;

  [[nodiscard]] bool IsLeaderless(const IsAlive& is_alive) const;

  // Whether leadership is probably being transferred: the group lost its leader a moment ago, yet
  // that node is alive. Requests then wait for the new leader.
  [[nodiscard]] bool IsChangingHands(const IsAlive& is_alive, Instant now) const;

  // Whether this node and the nodes for which `is_alive` holds are a majority in this replica's
  // configuration.
  [[nodiscard]] bool HasMajority(const IsAlive& is_alive) const;

  // For a leader: whether the group has as many voters as it should, and none lags far behind.
  [[nodiscard]] bool HasAllVoters() const;

  // For a leader: whether a majority answers, but commits nothing until a voter has caught up.
  [[nodiscard]] bool IsStalled() const;

  // The voters, best candidate for leader first: those in `order_`, in that order, then the rest.
  [[nodiscard]] std::vector<raft::ReplicaDescriptor> Ranked() const;

  // For a leader: its best successor, or nullopt. That is the live voter with the most entries
  // among those that `may_lead` accepts. In a tie, the one earlier in Ranked() wins.
  [[nodiscard]] std::optional<ReplicaId> NextLeader(
      const std::function<bool(const raft::ReplicaDescriptor&)>& may_lead) const;

 private:
  struct Writing {
    uint64_t number = 0;
    Instant since;
    Index through = 0;  // The write's last entry; 0: it has no entries.
  };

  const PartitionId partition_;
  const Index first_index_;
  raft::Replica raft_;
  std::vector<NodeId> order_;
  const raft::Configuration initial_;
  raft::Configuration settled_;             // The last committed configuration that is not joint.
  std::optional<Index> settled_index_;      // The log index of `settled_`, once known.
  std::deque<Index> flushed_;               // The indexes of the latest flushes, oldest first.
  absl::InlinedVector<Writing, 3> writes_;  // The log writes that are not durable yet.
  Proposals proposals_;
  Index applied_;
  Timeline timeline_;
  partition::SharedHistory history_;
  Size size_;
  uint64_t log_bytes_;
  Index disposable_ = 0;
  const Index applied_at_start_ = applied_;
  std::optional<Instant> as_of_;
  // A commit index not applied yet, and the time that `as_of_` becomes once it is applied.
  std::optional<std::pair<Index, Instant>> as_of_at_;
  std::optional<raft::ReplicaDescriptor> leader_;
  NodeId last_leader_;  // The node that led before `leader_`.
  Instant last_leader_until_ = Instant::min();
  Instant paused_until_ = Instant::min();
  Soundness soundness_ = Soundness::kSound;
  Instant committed_at_ = Instant::min();
  Index handed_out_ = 0;  // The last entry that went to the applier.
  bool serving_ = false;
  bool busy_ = true;  // Some follower may not have acknowledged the leader's latest state.
  Instant heard_at_;  // When the leader was last heard.
};

}  // namespace kvd::node
