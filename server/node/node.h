// One whole node, or one shard of it (shard.h). Events come in through the On...() methods with the
// time at which they are handled; what is to be done goes out in TakeEffects(). A driver may report
// many events before it takes the effects: everything for one disk or one peer is then one batch.
//
// The components are in node_parts.h, which only this module includes.
//
// Pure: no thread, clock, socket, disk or hidden randomness, so that the simulator runs the same
// code.
//
// Threading: confined to one shard.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/core/shard_usage.h"
#include "server/node/core/view.h"
#include "server/node/options.h"
#include "server/partition/state_machines.h"
#include "server/topology/founding.h"
#include "server/topology/topology.h"

namespace kvd::node {

struct NodeParts;
class Replicas;

class Node {
 public:
  using Options = NodeOptions;

  Node(Options options, Instant now);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Runs the timers for heartbeats, failure detection, elections and deadlines. Call at
  // NextWakeAt(); earlier calls are harmless.
  void Advance(Instant now);

  // Reports the machine's wall clock. Call before the first event, and with every Advance().
  void OnWallClock(UnixMillis wall, Instant now);

  // A client's request. `budget`: its timeout, if any. `waited`: the time that it was queued.
  void OnCall(CallId call, Operation operation, std::optional<Duration> budget, Instant now,
              Duration waited = {});

  // A client's watch, which only the first shard gets. Effects::updates has what is to be sent.
  // OnWatchSent(): the client's connection has taken the last update. OnWatchClosed() must follow
  // every OnWatch(), also if the node has ended the watch.
  void OnWatch(WatchId id, const WatchRequest& request, Instant now);
  void OnWatchSent(WatchId id, Instant now);
  void OnWatchClosed(WatchId id, Instant now);

  void OnShardMessage(ShardMessage message, Instant now);

  // With several shards, report the sum of the others' usage() before each event. The node can
  // exceed its limits by what that sum lacks.
  void SetUsageOfOtherShards(const ShardUsage& others);
  [[nodiscard]] ShardUsage usage() const;

  // Events of founding or joining a cluster. Only the first shard gets these.
  void OnHello(topology::HelloId id, const topology::HelloRequest& request, Instant now);
  void OnHelloAnswer(const std::string& name, const topology::HelloResponse& response, Instant now);
  void OnBound(Instant now);
  void OnTopologyStored(Instant now);
  void OnIncarnationsStored(Instant now);
  void CheckPaths(Instant now);  // Starts to renew NodeView::large_ago.

  // Events of peer connections, which every shard gets. OnFrame() logs and drops a frame whose
  // envelope is not addressed to this node or is not from `peer`.
  void OnLinkUp(NodeId peer, Instant now);
  void OnLinkDown(NodeId peer, Instant now);
  void OnRefused(NodeId peer, Instant now);
  void OnFrame(NodeId peer, Frame frame, Instant now);

  // Reports forwarded requests that were never sent, because the queue to the peer was full.
  void OnNotSent(const std::vector<uint64_t>& forward_ids, Instant now);

  // Results of disk work. OnDurable(): the group's writes up to `number` are on disk.
  void OnDurable(GroupId group, uint64_t number, Instant now);
  void OnOutvotedStored(Instant now);  // Only the first shard gets this.
  void OnApplied(const partition::Applied& applied, Instant now);
  void OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value, Instant now);
  void OnPartsRead(Ticket ticket, StatusOr<FoundParts> parts, Instant now);
  void OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read, Instant now);
  void OnEventsRead(Ticket ticket, StatusOr<WatchPage> read, Instant now);
  void OnFetched(PartitionId partition, ReplicaId follower,
                 StatusOr<std::vector<storage::LogEntry>> entries, Instant now);
  void OnFlushed(const Flushed& flushed, Instant now);
  void OnChunkRead(partition::StreamId stream, StatusOr<partition::Transfers::Chunk> chunk,
                   Instant now);
  void OnChunkWritten(const ChunkWritten& written, Instant now);

  // A snapshot install ended. `keys` is the partition's new key count, or an error if the snapshot
  // that Raft asked to install has not been received in full. `open` and `history`: its
  // transactions and reigns.
  void OnInstalled(PartitionId partition, const raft::SnapshotPoint& snapshot,
                   StatusOr<uint64_t> keys, Instant now,
                   const partition::SharedTransactions& open = nullptr,
                   partition::SharedHistory history = nullptr);

  // A sweep for expired keys ended. `took`: the time that the applier thread spent on it.
  void OnSwept(PartitionId partition, StatusOr<partition::Swept> swept, Duration took, Instant now);

  // The data of a removed replica is durably deleted.
  void OnDropped(PartitionId partition, Instant now);

  // Reports disk usage. `used_bytes`: of kvd's own files. `disk`: the file system that holds them.
  void OnDisk(uint64_t used_bytes, const topology::Disk& disk, const Headroom& headroom,
              Instant now);

  // The store has found corruption by itself, outside any read that the node requested.
  void OnDamage(const Status& status, Instant now);
  void OnChecked(const CheckResult& result, Instant now);

  // Tell the first shard once a second while the port for clients turns connections away.
  void OnConnectionLimit(Instant now);

  // The store has verified all its files, and the damage of Options::was_damaged is gone.
  void ForgetEarlierDamage();

  // A damaged node asks to start empty only after its first shard is told that nothing keeps the
  // process from it. `why` is then empty.
  [[nodiscard]] bool IsDamaged() const;
  void SetRestartObstacle(std::string why);

  // Changes the members of a group that is led here. A step that is invalid or not possible now is
  // refused and changes nothing, except that a leader that is to be removed hands over leadership.
  [[nodiscard]] StepResult OnStep(const Step& step, Instant now);

  // Sends a membership change to `leader`, possibly this node. Replies: Effects::step_answers.
  void SendStep(NodeId leader, const Step& step, Instant now);

  // Sets what heartbeats report of this node's cluster file, and of its Redis port.
  void SetConfigured(const Configured& configured);
  void SetSentinel(const SentinelReport& sentinel, Instant now);

  // StartDraining() hands over all leaderships and notifies the peers at once. StopAccepting()
  // refuses new requests. GiveUp() answers all requests in flight as if they had timed out.
  void SetLimits(const RequestLimits& limits);
  void StartDraining(Instant now);
  void StopAccepting();
  void GiveUp(Instant now);

  [[nodiscard]] bool IsIdle() const;

  // True if this node leads no partition that another node could lead.
  [[nodiscard]] bool HasHandedOver() const;

  // `answer_at_once` may answer reads by OnRead() and OnPartsRead(), and removes those from its
  // argument. What follows from its answers is then part of the same effects.
  struct Reads {
    std::vector<ReadJob> values;
    std::vector<PartsJob> parts;
  };
  [[nodiscard]] Effects TakeEffects(const std::function<void(Reads&)>& answer_at_once = {});
  [[nodiscard]] Instant NextWakeAt() const;

  [[nodiscard]] const Shard& shard() const;
  [[nodiscard]] const topology::Topology* topology() const;
  [[nodiscard]] std::optional<UnixMillis> ClusterTime() const;
  [[nodiscard]] const Replicas* replicas() const;

  // How many write batches `member` last said its log has synced; 0: no report since this start.
  [[nodiscard]] uint64_t HeardLogOf(const Uuid& member) const;

  // ViewCluster(), ViewRing() and CountsAt() cover this shard only; Merge() combines the shards.
  [[nodiscard]] ClusterView ViewCluster(Instant now) const;

  // Returns the replicas and owner of each partition; nullopt until the node has a topology.
  [[nodiscard]] std::optional<RingView> ViewRing(Instant now) const;

  [[nodiscard]] Counts CountsAt(Instant now) const;

  // A hint that the event after the next one is for this partition.
  void Announce(PartitionId partition);

 private:
  // Sets the time of the event that is being handled.
  NodeParts& At(Instant now);

  const std::unique_ptr<NodeParts> parts_;
};

}  // namespace kvd::node
