// The replicas of partitions on this node, driven together. Messages, time and reports of the disk
// go to the replica they are for. What all of them want is gathered, so that everything for one
// disk or one peer is one batch. LocalReplica is a single one; LedGroups has the heartbeats of
// those that lead; LeaderSelection decides which of them should.
//
// Pure. Threading: confined to the node.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/replicas/led_groups.h"
#include "server/node/replicas/local_replica.h"
#include "server/node/replicas/recovery.h"
#include "server/raft/replica.h"

namespace kvd::node {

class Replicas {
 public:
  struct Options {
    Duration election_timeout = std::chrono::seconds(1);

    // Between the campaigns of the first and the second in ring order, and so on; beside the round
    // trip to the first.
    Duration rank_delay = std::chrono::milliseconds(50);

    // Timers mostly move later, as the leader is heard. Those that are due soon are asked whether
    // they did, so that they do not wake the node for nothing: longer than between two heartbeats.
    Duration look_ahead = std::chrono::milliseconds(150);

    // How often leadership is given away of what should be led elsewhere.
    Duration rebalance_every = std::chrono::seconds(1);

    // A replica that has heard no leader for this long asks whether its group still has it.
    Duration in_touch_for = std::chrono::seconds(1);

    // The log is kept this many flushes longer than the store needs it: whoever was away for a
    // moment is served from it, and needs no snapshot.
    size_t flushes_kept = 4;

    // And up to so many while a follower catches up: a snapshot needs the entries that follow it.
    size_t flushes_kept_at_most = 64;

    uint64_t seed = 0;

    // Of each replica, see raft::Replica::Options.
    uint64_t max_append_bytes = 256U << 10U;
    uint64_t max_inflight_bytes = 1U << 20U;
    uint64_t max_uncommitted_bytes = 16U << 20U;
    uint64_t cache_bytes = 1U << 13U;
    Index applied_together = 16;
  };

  // What changed for those who wait.
  struct Happened {
    std::vector<std::pair<PartitionId, raft::ConfirmedRead>> reads;
    std::vector<raft::ReadId> lost_reads;
    std::vector<PartitionId> leader_changed;  // Another one, or none, or it now serves.
    std::vector<std::pair<PartitionId, raft::ReplicaDescriptor>> snapshots_wanted;
  };

  Replicas(Options options, NodeId self) : options_(options), self_(self) {}

  // Starts a replica. `order`: the nodes that should have one, in ring order.
  // REQUIRES: it has an id and a configuration, and no other replica of its partition is here.
  void Add(const RecoveredReplica& found, std::vector<NodeId> order, Instant now);

  // The nodes that should have a replica of the partition, in ring order, from now on. No-op if
  // none is here.
  void SetOrder(PartitionId partition, std::vector<NodeId> order);

  // Ends a replica at once: whatever it wanted is forgotten, and what is reported of it from now on
  // ignored. REQUIRES: it is here.
  void Remove(PartitionId partition);

  // nullptr: no replica of it here.
  [[nodiscard]] const LocalReplica* Get(PartitionId partition) const;
  [[nodiscard]] const raft::Replica* Find(PartitionId partition) const;

  // The same, to tell the replica something or to ask something of it. What it wants then is
  // collected.
  [[nodiscard]] LocalReplica* Change(PartitionId partition);

  [[nodiscard]] const std::map<PartitionId, LocalReplica>& all() const { return replicas_; }

  // Those that lead, as of the last Collect().
  [[nodiscard]] const LedGroups& led() const { return led_; }
  [[nodiscard]] LedGroups& led() { return led_; }

  // Whether this very replica of the group is here.
  [[nodiscard]] bool Holds(GroupId group, ReplicaId replica) const;

  // Whether a replica of the partition is here and has heard of its group lately; and those that
  // have not, and should ask.
  [[nodiscard]] bool IsInTouch(PartitionId partition, Instant now) const;
  [[nodiscard]] std::vector<Inquiry> OutOfTouch(Instant now) const;

  void Advance(Instant now);
  [[nodiscard]] Instant NextWakeAt() const;

  // To the farthest node.
  void SetRoundTrip(Duration longest);
  [[nodiscard]] Duration longest_round_trip() const { return longest_round_trip_; }

  // A message of `peer`, as LocalReplica::Step(). False: it is for a replica that is not here.
  bool Step(NodeId peer, const GroupMessage& message, Instant settled, Instant now);

  void OnLinkDown(NodeId peer);

  // Reports of which nothing follows at once; ignored if the replica was removed meanwhile. For
  // OnFlushed() see LocalReplica.
  void OnApplied(PartitionId partition, LogTime applied);
  void SetSize(PartitionId partition, LocalReplica::Size size);
  [[nodiscard]] Index OnFlushed(PartitionId partition, Index through, bool is_disk_full);

  // As raft::Replica has them. REQUIRES: a replica of the partition is here.
  void Campaign(PartitionId partition, Duration delay, Instant now);
  bool Transfer(PartitionId partition, ReplicaId to, Instant now);
  bool HoldBack(PartitionId partition, NodeId member, bool held);

  // Likewise. A thrifty read asks only the nearest majority, until AskAllVoters() is called.
  [[nodiscard]] bool Read(PartitionId partition, raft::ReadId id, bool thrifty);
  void AskAllVoters();

  // The round trip to a peer; Duration::max() if it cannot be reached.
  using DistanceTo = std::function<Duration(NodeId)>;

  // Takes everything the replicas want. Messages are put into the frames that `frame_to` gives.
  [[nodiscard]] Happened Collect(Effects& effects, const std::function<Frame&(NodeId)>& frame_to,
                                 const DistanceTo& distance_to);
  [[nodiscard]] bool HasEffects() const { return !touched_.empty(); }

  // Of every group led here.
  [[nodiscard]] std::vector<GroupReport> Reports() const;
  [[nodiscard]] uint32_t CountLed() const;

  // Of all partitions here, without the system group.
  [[nodiscard]] uint64_t CountKeys() const;
  [[nodiscard]] PartitionKeys FindLargest() const;

  [[nodiscard]] const GroupCounts& counts() const { return counts_; }

  // When the oldest write that is not durable yet was handed out; nullopt: there is none.
  [[nodiscard]] std::optional<Instant> OldestWrite() const;

 private:
  // Who is still to be asked about the reads that wait.
  enum class Ask : uint8_t { kAll, kMajority, kNobody };

  struct Slot {
    LocalReplica* replica = nullptr;  // nullptr: not here.
    Instant wake_at{};                // As in `wakes_`.
    bool touched = false;             // As in `touched_`.
    Ask ask = Ask::kAll;
  };

  [[nodiscard]] Slot& SlotOf(PartitionId partition);
  void Touch(Slot& slot);
  void Reschedule(Slot& slot);
  void CollectOne(Slot& slot, Effects& effects, const std::function<Frame&(NodeId)>& frame_to,
                  Happened& happened);
  void SendBeats(Slot& slot, const std::function<Frame&(NodeId)>& frame_to,
                 const DistanceTo& distance_to) const;

  const Options options_;
  const NodeId self_;
  std::map<PartitionId, LocalReplica> replicas_;
  std::vector<Slot> slots_;  // Of the same, by the group's number.
  LedGroups led_;
  std::vector<PartitionId> touched_;                 // Once each; may want something.
  std::set<std::pair<Instant, PartitionId>> wakes_;  // Every replica once, no later than it wants.
  Duration longest_round_trip_{};
  Instant now_{};
  GroupCounts counts_;
};

}  // namespace kvd::node
