// Drives all replicas on this node. Routes messages, timers and disk completions to the right
// replica, and collects their effects into one batch per disk and per peer. LocalReplica is a
// single replica, LedGroups sends the beats of the leaders, and LeaderSelection decides which
// replicas should lead.
//
// Pure. Threading: confined to the node.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/core/settings.h"
#include "server/node/replicas/disk_delay.h"
#include "server/node/replicas/led_groups.h"
#include "server/node/replicas/local_replica.h"
#include "server/node/replicas/recovery.h"
#include "server/raft/replica.h"

namespace kvd::node {

class Replicas {
 public:
  using Options = ReplicaOptions;

  // Events for which requests and snapshot transfers wait.
  struct Happened {
    std::vector<raft::ConfirmedRead> reads;
    std::vector<raft::ReadId> lost_reads;
    // Groups whose leader changed, or whose local leader became able or unable to serve.
    std::vector<PartitionId> leader_changed;
    std::vector<std::pair<PartitionId, raft::ReplicaDescriptor>> snapshots_wanted;
    std::vector<FetchJob> fetches;
  };

  // The owner of a partition begins each term with a partition::BeginReign of `reign_nonce`.
  Replicas(Options options, NodeId self, uint64_t reign_nonce);

  // Starts a replica. `order`: the partition's desired nodes, in ring order. REQUIRES: `found` has
  // an id and a configuration, and the partition has no local replica yet.
  void Add(const RecoveredReplica& found, std::vector<NodeId> order, Instant now);

  // Updates the partition's desired nodes, in ring order. No-op without a local replica.
  void SetOrder(PartitionId partition, std::vector<NodeId> order);

  void ForgetPeer(NodeId peer) { led_.ForgetPeer(peer); }

  // Destroys a replica at once. Its pending effects are discarded, and later completions for it are
  // ignored. REQUIRES: the replica exists.
  void Remove(PartitionId partition);

  // Both return the partition's replica on this node, or nullptr if there is none.
  [[nodiscard]] const LocalReplica* Get(PartitionId partition) const;
  [[nodiscard]] const raft::Replica* Find(PartitionId partition) const;

  // See LocalReplica::Owns().
  [[nodiscard]] bool Owns(PartitionId partition) const {
    const LocalReplica* replica = Get(partition);
    return replica != nullptr && replica->Owns();
  }

  // Like Get(), but for modifying the replica. The next Collect() takes its effects.
  [[nodiscard]] LocalReplica* Change(PartitionId partition);

  [[nodiscard]] const std::map<PartitionId, LocalReplica>& all() const { return replicas_; }

  // The replicas that were leaders at the last Collect().
  [[nodiscard]] const LedGroups& led() const { return led_; }
  [[nodiscard]] LedGroups& led() { return led_; }

  [[nodiscard]] bool Holds(GroupId group, ReplicaId replica) const;

  // A replica is in touch if it leads or has recently heard from its leader. OutOfTouch() returns
  // an Inquiry ("am I still a member?") for each local replica that is not in touch.
  [[nodiscard]] bool IsInTouch(PartitionId partition, Instant now) const;
  [[nodiscard]] std::vector<Inquiry> OutOfTouch(Instant now) const;

  void OnWallClock(UnixMillis wall) { wall_clock_ = wall; }
  void Advance(Instant now);
  [[nodiscard]] Instant NextWakeAt() const;

  // `longest`: the round-trip time to the farthest node.
  void SetRoundTrip(Duration longest);
  [[nodiscard]] Duration longest_round_trip() const { return longest_round_trip_; }

  [[nodiscard]] DiskDelay& disk_delay() { return disk_delay_; }

  // What distance and slow disks may add to a request that another node has to commit or read.
  [[nodiscard]] Duration Slack() const { return longest_round_trip_ + disk_delay_.Anywhere(now_); }

  // See LocalReplica::Step(). Returns false if the addressed replica does not exist here.
  bool Step(NodeId peer, const GroupMessage& message, Instant settled, Instant now);

  void OnLinkDown(NodeId peer);

  // These pass the store's reports to the LocalReplica methods of the same names, if the replica
  // still exists.
  void OnApplied(PartitionId partition, LogTime applied, Instant now);
  void SetSize(PartitionId partition, LocalReplica::Size size);
  void SetHistory(PartitionId partition, partition::SharedHistory history);
  void OnFlushed(const Flushed& flushed);
  void Truncate(PartitionId partition, Index through);

  // These call OnLeaderSuspected(), Transfer() and HoldBack() of the partition's raft::Replica.
  // REQUIRES: the partition has a local replica.
  void Campaign(PartitionId partition, Duration delay, Instant now);
  bool Transfer(PartitionId partition, ReplicaId to, Instant now);
  void HoldBack(PartitionId partition, NodeId member, bool held);

  // Takes the effects of all replicas. Messages are added to the frames that `frame_to` returns.
  [[nodiscard]] Happened Collect(Effects& effects, const std::function<Frame&(NodeId)>& frame_to);
  [[nodiscard]] bool HasEffects() const { return !touched_.empty(); }

  // Rises when a replica is removed, and when Collect() finds another leader, term or
  // configuration.
  [[nodiscard]] uint64_t changes() const { return changes_; }

  // One report for each group that this node leads.
  [[nodiscard]] std::vector<GroupReport> Reports() const;
  [[nodiscard]] uint32_t CountLed() const;

  // The total key count and the largest partition of the local replicas, without the system group.
  [[nodiscard]] uint64_t CountKeys() const { return CountedKeys().keys; }
  [[nodiscard]] PartitionKeys FindLargest() const { return CountedKeys().largest; }

  [[nodiscard]] const GroupCounts& counts() const { return counts_; }

  // When the oldest log write in flight was issued; nullopt: there is none.
  [[nodiscard]] std::optional<Instant> OldestWrite() const;

  // Says that the replica will be used after the next one. The replicas of a large node do not fit
  // the CPU's cache, and are loaded in two steps, each while an earlier one is worked on.
  static constexpr size_t kAnnounceAhead = 2;
  void Announce(PartitionId partition);

 private:
  struct Slot {
    LocalReplica* replica = nullptr;  // The group's replica on this node; nullptr if there is none.
    Instant wake_at{};                // The replica's key in `wakes_`.
    bool touched = false;             // The replica is in `touched_`.
    std::pair<Term, Index> noted = {};  // The term and configuration at the last Collect().
    bool is_writing = false;            // It had a log write in flight at the last Collect().
  };
  struct KeyTotals {
    uint64_t keys = 0;
    PartitionKeys largest = {};
  };

  [[nodiscard]] const KeyTotals& CountedKeys() const;
  [[nodiscard]] Slot& SlotOf(PartitionId partition);
  void Touch(Slot& slot);
  void SetWriting(Slot& slot, bool is_writing);
  void Reschedule(Slot& slot);
  void CollectOne(Slot& slot, Effects& effects, const std::function<Frame&(NodeId)>& frame_to,
                  Happened& happened);
  void SendBeats(Slot& slot, const std::function<Frame&(NodeId)>& frame_to) const;

  const Options options_;
  const NodeId self_;
  const std::string reign_entry_;
  std::map<PartitionId, LocalReplica> replicas_;
  std::vector<Slot> slots_;  // The scheduling state of each group, indexed by group id.
  LedGroups led_;
  std::vector<PartitionId> touched_;  // Replicas that may have effects; no duplicates.
  PartitionId announced_;
  // When to wake each replica. An entry may be earlier than the replica needs, but never later.
  std::set<std::pair<Instant, PartitionId>> wakes_;
  Instant look_at_ = Instant::min();  // Until then, Advance() looks at `wakes_` only if one is due.
  size_t writing_ = 0;                // The slots with `is_writing`.
  mutable std::optional<KeyTotals> key_totals_;  // Reset when a size changes.
  Duration longest_round_trip_{};
  DiskDelay disk_delay_;
  Instant now_{};
  UnixMillis wall_clock_ = 0;
  GroupCounts counts_;
  uint64_t changes_ = 0;
};

}  // namespace kvd::node
