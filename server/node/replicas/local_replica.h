// One replica on this node: the raft::Replica, and the node's state about it, such as the writes
// and proposals in flight, the freshness and size of the data, and the current leader. The rest of
// the node queries a single group through this class.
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
  // The size of the partition in the store.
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

  // The size that the store last reported. Initially the key count found at startup.
  void SetSize(Size size) { size_ = size; }
  [[nodiscard]] const Size& size() const { return size_; }

  [[nodiscard]] Index applied() const { return applied_; }

  // Maps times to log indexes. After a snapshot, empty until an entry or a Timeline::Landmark().
  [[nodiscard]] const Timeline& timeline() const { return timeline_; }
  [[nodiscard]] Timeline& timeline() { return timeline_; }

  // The group's first configuration.
  [[nodiscard]] const raft::Configuration& initial() const { return initial_; }

  // Handles a Raft message from `peer`. A leader's message reflects its state at the local time
  // `settled` or later (Instant::min(): unknown). Returns false if there are no effects to collect.
  bool Step(const raft::Message& message, NodeId peer, Instant settled, Instant now);

  [[nodiscard]] std::variant<raft::Replica::Proposed, raft::Replica::Refused> Propose(
      std::string payload, Instant now);

  // The timings of an entry that was proposed here and is not applied yet; nullopt: unknown.
  [[nodiscard]] std::optional<Proposals::One> Trace(Index index) const {
    return proposals_.Find(index);
  }

  // See the same methods of raft::Replica. A snapshot point without a configuration precedes the
  // group's first membership change, so the initial configuration applies.
  void OnDurable(uint64_t number, Instant now);
  void OnApplied(LogTime applied);
  void OnSnapshotSent(ReplicaId follower, std::optional<raft::SnapshotPoint> sent);
  void OnInstalled(const raft::SnapshotPoint& snapshot);

  // Records a flush of the store, and returns the index up to which to truncate the log (0: none).
  // The log is kept for `kept` more flushes, so that slightly lagging followers need no snapshot,
  // and for up to `kept_at_most` flushes while a follower catches up.
  [[nodiscard]] Index OnFlushed(Index through, size_t kept, size_t kept_at_most);

  [[nodiscard]] raft::ReplicaEffects TakeEffects(Instant now, GroupCounts& counts);

  // Returns whether the leader, or this replica's readiness to serve as leader, has changed since
  // the last call.
  [[nodiscard]] bool NoteLeader(Instant now);

  // Returns the previous configuration if a new one has been committed since the last call.
  [[nodiscard]] std::optional<raft::Configuration> TakeReplaced();

  // Marks the group as active: until it is idle again, each node heartbeat carries its Raft beat.
  void SetBusy() { busy_ = true; }

  // Adds this leader's Raft heartbeat to the frame for `peer`; if idle, only when `is_turn`.
  void Beat(NodeId peer, bool is_turn, Frame& frame);

  // How far the replica on `peer` is behind this leader.
  [[nodiscard]] raft::Lag LagOn(NodeId peer) const {
    return busy_ ? raft_.LagOn(peer) : raft::Lag{};
  }

  // Whether this replica was the leader at the last NoteLeader().
  [[nodiscard]] bool Leads() const { return leader_ == raft_.self(); }

  // On a follower, the applied state is at least as fresh as this time; nullopt: unknown.
  [[nodiscard]] std::optional<Instant> applied_as_of() const { return as_of_; }

  // Whether this replica serves stale reads as a follower. A voter that does not know the age of
  // its data serves them only if no majority is alive.
  [[nodiscard]] bool ServesStaleReads(const IsAlive& is_alive) const {
    return as_of_ || (Votes() && !HasMajority(is_alive));
  }

  // When the oldest log write in flight was issued; nullopt: there is none.
  [[nodiscard]] std::optional<Instant> OldestWrite() const;

  // Whether this replica leads, or is a member that has heard from its leader within `timeout`.
  [[nodiscard]] bool IsInTouch(Instant now, Duration timeout) const;

  // Whether this replica is a voter in the last committed configuration.
  [[nodiscard]] bool Votes() const;

  // Whether the group has no leader, or one that is not alive.
  [[nodiscard]] bool IsLeaderless(const IsAlive& is_alive) const;

  // Whether the group lost its leader a moment ago and that leader is alive. This indicates a
  // handover, for which requests wait.
  [[nodiscard]] bool IsChangingHands(const IsAlive& is_alive, Instant now) const;

  // Whether this node and the nodes for which `is_alive` holds are a majority in this replica's
  // configuration.
  [[nodiscard]] bool HasMajority(const IsAlive& is_alive) const;

  // For a leader: whether the group has as many voters as it should, and none lags far behind.
  [[nodiscard]] bool HasAllVoters() const;

  // The voters in the order in which they should lead. Those placed by the ring come first.
  [[nodiscard]] std::vector<raft::ReplicaDescriptor> Ranked() const;

  // For a leader: the most up-to-date of the other live voters for which `may_lead` holds. Ties are
  // broken by rank. nullopt: there is none.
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
  Size size_;
  std::optional<Instant> as_of_;                       // See applied_as_of().
  std::optional<std::pair<Index, Instant>> as_of_at_;  // applied_as_of() once the index is applied.
  std::optional<raft::ReplicaDescriptor> leader_;
  NodeId last_leader_;  // The node that led before `leader_`.
  Instant last_leader_until_ = Instant::min();
  bool serving_ = false;
  bool busy_ = true;  // Some follower may not have acknowledged the leader's latest state.
  Instant heard_at_;  // When the leader was last heard.
};

}  // namespace kvd::node
