// One replica on this node: the raft::Replica, and what the node keeps beside it: which writes and
// proposals are under way, how fresh and how large the data is, and whom the replica follows. The
// questions that the rest of the node has about a single group are answered here.
//
// Pure. Threading: confined to the node.
#pragma once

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
  // What the store holds of the partition.
  struct Size {
    uint64_t keys = 0;
    uint64_t bytes = 0;  // Of keys and values.
  };

  // `order`: the nodes that should have a replica of the partition, in ring order.
  LocalReplica(const raft::Replica::Options& options, const RecoveredReplica& found,
               std::vector<NodeId> order, Instant now);

  [[nodiscard]] PartitionId partition() const { return partition_; }
  [[nodiscard]] Index first_index() const { return first_index_; }
  [[nodiscard]] const raft::Replica& raft() const { return raft_; }
  [[nodiscard]] raft::Replica& raft() { return raft_; }

  void SetOrder(std::vector<NodeId> order) { order_ = std::move(order); }

  // As the store said last. A replica begins with what was found on the disk.
  void SetSize(Size size) { size_ = size; }
  [[nodiscard]] const Size& size() const { return size_; }

  // The last entry that was applied here.
  [[nodiscard]] Index applied() const { return applied_; }

  // Empty from a snapshot until the next entry or landmark.
  [[nodiscard]] const Timeline& timeline() const { return timeline_; }
  [[nodiscard]] Timeline& timeline() { return timeline_; }

  // The configuration that the group began with.
  [[nodiscard]] const raft::Configuration& initial() const { return initial_; }

  // A message of `peer` to this replica. `settled`: what it says is at least as young as this;
  // Instant::min(): unknown. False: nothing follows from it.
  bool Step(const raft::Message& message, NodeId peer, Instant settled, Instant now);

  [[nodiscard]] std::variant<raft::Replica::Proposed, raft::Replica::Refused> Propose(
      std::string payload, Instant now);

  // How an entry that was proposed here, and is not reported as applied yet, came along; nullopt:
  // not known.
  [[nodiscard]] std::optional<Proposals::One> Trace(Index index) const {
    return proposals_.Find(index);
  }

  // Reports, as raft::Replica has them. A snapshot point without a configuration is one from before
  // the group's first change: the one it began with is in force there.
  void OnDurable(uint64_t number, Instant now);
  void OnApplied(LogTime applied);
  void OnSnapshotSent(ReplicaId follower, std::optional<raft::SnapshotPoint> sent);
  void OnInstalled(const raft::SnapshotPoint& snapshot);

  // The store has flushed this much. Returns up to where the log is given up now: it is kept for
  // `kept` more flushes, so that followers that are a little behind are still served from it, and
  // for up to `kept_at_most` while a follower catches up.
  [[nodiscard]] Index OnFlushed(Index through, size_t kept, size_t kept_at_most);

  // What the raft::Replica wants done.
  [[nodiscard]] raft::ReplicaEffects TakeEffects(Instant now, GroupCounts& counts);

  // Whether another replica leads than at the last call, or none does, or this one now serves or
  // ceased to.
  [[nodiscard]] bool NoteLeader(Instant now);

  // The configuration that was committed last, if another one is committed since the last call.
  [[nodiscard]] std::optional<raft::Configuration> TakeReplaced();

  // Something happens in the group: its heartbeats are not left out before it has shown to be
  // quiet.
  void SetBusy() { busy_ = true; }

  // Puts a leader's line into a frame for `peer`; if nothing happens in the group, only if it
  // `is_turn`.
  void Beat(NodeId peer, bool is_turn, Frame& frame);

  // What `peer` has yet to receive from this leader.
  [[nodiscard]] raft::Lag LagOn(NodeId peer) const {
    return busy_ ? raft_.LagOn(peer) : raft::Lag{};
  }

  // Whether it led when NoteLeader() was called last.
  [[nodiscard]] bool Leads() const { return leader_ == raft_.self(); }

  // What is applied here while another node leads is at least as young as this; nullopt: unknown.
  [[nodiscard]] std::optional<Instant> applied_as_of() const { return as_of_; }

  // Whether it answers stale reads as a follower. A voter that cannot tell their age does so only
  // if the others are gone.
  [[nodiscard]] bool ServesStaleReads(const IsAlive& is_alive) const {
    return as_of_ || (Votes() && !HasMajority(is_alive));
  }

  // When the oldest write that is not durable yet was handed out; nullopt: there is none.
  [[nodiscard]] std::optional<Instant> OldestWrite() const;

  // Whether it leads, or is a member that has heard its leader within `timeout`.
  [[nodiscard]] bool IsInTouch(Instant now, Duration timeout) const;

  // Whether it is a voter, and that is committed.
  [[nodiscard]] bool Votes() const;

  // Whether the group has no leader, or one that is not alive.
  [[nodiscard]] bool IsLeaderless(const IsAlive& is_alive) const;

  // Whether the group has no leader only since a moment ago, and the last one is alive. A handover
  // looks like this, and requests wait for its end.
  [[nodiscard]] bool IsChangingHands(const IsAlive& is_alive, Instant now) const;

  // Whether the nodes for which `is_alive` holds, with this one, could elect a leader, as far as
  // this replica knows.
  [[nodiscard]] bool HasMajority(const IsAlive& is_alive) const;

  // For a leader: whether the group has as many voters as it should, and none lags far behind.
  [[nodiscard]] bool HasAllVoters() const;

  // The voters in the order in which they should lead: those that the ring names come first.
  [[nodiscard]] std::vector<raft::ReplicaDescriptor> Ranked() const;

  // For a leader: the most advanced of the other live voters for which `may_lead` holds, the first
  // of them by rank; nullopt: there is none.
  [[nodiscard]] std::optional<ReplicaId> NextLeader(
      const std::function<bool(const raft::ReplicaDescriptor&)>& may_lead) const;

 private:
  struct Writing {
    uint64_t number = 0;
    Instant since;
    Index through = 0;  // The last entry in it; 0: there is none.
  };

  const PartitionId partition_;
  const Index first_index_;
  raft::Replica raft_;
  std::vector<NodeId> order_;
  const raft::Configuration initial_;
  raft::Configuration settled_;             // The last one that was committed, and not joint.
  std::optional<Index> settled_index_;      // Of its entry, once it was compared.
  std::deque<Index> flushed_;               // By the latest flushes, oldest first.
  absl::InlinedVector<Writing, 3> writes_;  // Not durable yet.
  Proposals proposals_;
  Index applied_;
  Timeline timeline_;
  Size size_;
  std::optional<Instant> as_of_;                       // Of what is applied.
  std::optional<std::pair<Index, Instant>> as_of_at_;  // Once this much is applied.
  std::optional<raft::ReplicaDescriptor> leader_;
  NodeId last_leader_;  // Before `leader_`.
  Instant last_leader_until_ = Instant::min();
  bool serving_ = false;
  bool busy_ = true;  // It leads, and not everybody may have heard everything.
  Instant heard_at_;  // Its leader.
};

}  // namespace kvd::node
