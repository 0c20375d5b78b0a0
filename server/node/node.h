// One whole node, or one shard of it (shard.h). Events come in through the On...() methods with the
// time at which they are handled; what is to be done goes out in TakeEffects(). A driver may report
// many events before it takes the effects: everything for one disk or one peer is then one batch.
//
// Node passes each event to the components that it concerns, until no more work results:
//
//   requests               Admission, RequestTable, RequestRouter, RoutingTable, RequestAnswers
//   executing them         GetExecutor, WriteExecutor, AdminExecutor, CopyClaimExecutor
//   scans                  ScanGatherer for clients, ScanExecutor as an owner
//   watches                Watches for clients; PollExecutor and RecentEvents as an owner
//   transactions           LockTable, TransactionService, KeptCuts
//   who is in the cluster  ClusterMembership, SystemGroupClient; SystemGroup, if it is led here
//   the replicas here      Replicas, ReplicaLifecycle, Snapshots
//   peers                  Peers (who is reachable), CutLinks, PeerIncarnations, PeerOutbox,
//                          Heartbeats
//   keys that expire       Clocks, Expiry
//   this node's health     Leadership, DiskSpace, Damage
//
// The components share one Context, query each other through their public methods, and add the I/O
// that they need to one Effects.
//
// Pure: no thread, clock, socket, disk or hidden randomness, so that the simulator runs the same
// code.
//
// Threading: confined to one shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/heartbeat/handback.h"
#include "server/node/cluster/cluster_membership.h"
#include "server/node/cluster/system_group.h"
#include "server/node/cluster/system_group_client.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/core/view.h"
#include "server/node/expiry/expiry.h"
#include "server/node/heartbeats.h"
#include "server/node/locks/lock_table.h"
#include "server/node/peers/clocks.h"
#include "server/node/peers/cut_links.h"
#include "server/node/peers/peer_incarnations.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replica_lifecycle.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/kept_cuts.h"
#include "server/node/replicas/leadership.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/snapshots.h"
#include "server/node/requests/admin_executor.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/get_executor.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/roll_calls.h"
#include "server/node/requests/routing_table.h"
#include "server/node/requests/write_executor.h"
#include "server/node/scan/local_scans.h"
#include "server/node/scan/scan_executor.h"
#include "server/node/scan/scan_gatherer.h"
#include "server/node/transactions/transaction_service.h"
#include "server/node/watch/poll_executor.h"
#include "server/node/watch/recent_events.h"
#include "server/node/watch/watches.h"
#include "server/partition/state_machines.h"
#include "server/topology/founding.h"
#include "server/topology/incarnation_table.h"
#include "server/topology/topology.h"

namespace kvd::node {

class Node {
 public:
  struct Options {
    Shard shard = {};
    topology::Founding::Options founding;
    Peers::Options peers;
    Replicas::Options replicas;
    Snapshots::Options snapshots;
    heartbeat::Handback::Options handback;
    SystemGroup::Options system;
    RequestLimits limits;

    // The retry interval for an operation that found no reachable owner.
    Duration retry_every = std::chrono::milliseconds(10);

    // How long an operation waits for a majority that is not reachable before it is refused.
    Duration majority_timeout = std::chrono::milliseconds(200);

    // If a log write takes longer than `stalled_after`, the node hands over all its leaderships and
    // accepts none for `stall_pause`.
    Duration stalled_after = std::chrono::milliseconds(500);
    Duration stall_pause = std::chrono::seconds(10);

    // How often a replica that has lost contact with its group asks whether it is still a member.
    Duration inquire_every = std::chrono::seconds(1);

    // The memory for recent changes, while the cluster is watched. Split among the shards.
    uint64_t recent_event_bytes = 32U << 20U;

    // What start-up found on the disk; replicas and tombstones of this shard only.
    std::vector<RecoveredReplica> recovered;
    std::map<PartitionId, ReplicaId> tombstones;
    std::optional<topology::IncarnationTable> incarnations;  // As stored; nullopt: none is on disk.
  };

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

  // Events of founding or joining a cluster. Only the first shard gets these.
  void OnHello(topology::HelloId id, const topology::HelloRequest& request, Instant now);
  void OnHelloAnswer(const std::string& name, const topology::HelloResponse& response, Instant now);
  void OnBound(Instant now);
  void OnTopologyStored(Instant now);
  void OnIncarnationsStored(Instant now);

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
  void OnApplied(const partition::Applied& applied, Instant now);
  void OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value, Instant now);
  void OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read, Instant now);
  void OnEventsRead(Ticket ticket, StatusOr<WatchPage> read, Instant now);
  void OnFetched(PartitionId partition, ReplicaId follower, std::vector<storage::LogEntry> entries,
                 Instant now);
  void OnFlushed(const std::vector<partition::StateMachines::Truncation>& flushed, Instant now);
  void OnChunkRead(partition::StreamId stream, StatusOr<partition::Transfers::Chunk> chunk,
                   Instant now);
  void OnChunkWritten(partition::StreamId stream, NodeId peer, bool ok, Instant now);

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

  // Changes the members of a group that is led here. A step that is invalid or not possible now is
  // refused and changes nothing, except that a leader that is to be removed hands over leadership.
  [[nodiscard]] StepResult OnStep(const Step& step, Instant now);
  [[nodiscard]] std::vector<GroupReport> Reports() const { return lifecycle_.Reports(); }

  // Sends a membership change to `leader`, possibly this node. Replies: Effects::step_answers.
  void SendStep(NodeId leader, const Step& step, Instant now);

  // Sets what heartbeats report of this node's cluster file.
  void SetConfigured(const Configured& configured) { heartbeats_.SetConfigured(configured); }

  // StartDraining() hands over all leaderships and notifies the peers at once. StopAccepting()
  // refuses new requests. GiveUp() answers all requests in flight as if they had timed out.
  void SetLimits(const RequestLimits& limits) { admission_.SetLimits(limits); }
  void StartDraining(Instant now);
  void StopAccepting() { admission_.Close(); }
  void GiveUp(Instant now);

  [[nodiscard]] bool IsIdle() const { return table_.IsIdle(); }

  // True if this node leads no partition that another node could lead.
  [[nodiscard]] bool HasHandedOver() const { return leadership_.HasHandedOver(); }

  [[nodiscard]] Effects TakeEffects();
  [[nodiscard]] Instant NextWakeAt() const;

  [[nodiscard]] const Shard& shard() const { return context_.shard; }
  [[nodiscard]] const topology::Topology* topology() const { return context_.topology; }
  [[nodiscard]] std::optional<UnixMillis> ClusterTime() const {
    return topology() != nullptr ? clocks_.Median() : std::nullopt;
  }
  [[nodiscard]] const Replicas* replicas() const { return replicas_ ? &*replicas_ : nullptr; }

  // How many write batches `member` last said its log has synced; 0: no report since this start.
  [[nodiscard]] uint64_t HeardLogOf(const Uuid& member) const {
    return incarnations_.HeardLogOf(member);
  }

  // ViewCluster(), ViewRing() and CountsAt() cover this shard only; Merge() combines the shards.
  [[nodiscard]] ClusterView ViewCluster(Instant now) const;

  // Returns the replicas and owner of each partition; nullopt until the node has a topology.
  [[nodiscard]] std::optional<RingView> ViewRing(Instant now) const;

  [[nodiscard]] Counts CountsAt(Instant now) const;

 private:
  // Called when a topology takes effect: the first one, which starts the node, or a newer one.
  void OnTopology(Instant now);
  void Adopt(Instant now);
  void AdoptNext(Instant now);
  void LogReignsIfPermitted();

  void OnMembership(NodeId peer, const topology::Envelope& envelope, const Membership& membership,
                    Instant now);
  void HearAgain(Instant now);
  void OnHealth(const heartbeat::HealthChange& change, Instant now);
  void Beat(Instant now);

  // Passes pending work between the components until none is left.
  void Settle();
  void SettleReplicas();
  void SettleRollCalls();
  void OnOwnershipLost(PartitionId partition);
  void SettleSystemGroup();
  void SettleScans();
  void SettleWatches();

  Options options_;
  Context context_;
  Effects effects_;
  PeerOutbox outbox_;
  topology::Founding founding_;
  std::optional<Peers> peers_;        // nullopt until the node has a topology.
  std::optional<Replicas> replicas_;  // nullopt until the node has a topology.
  Snapshots snapshots_;
  SystemGroup system_;
  PeerIncarnations incarnations_;
  RoutingTable routes_;
  DiskSpace disk_;
  Damage damage_;
  Leadership leadership_;
  Clocks clocks_;
  Expiry expiry_;
  RecentEvents recent_{context_, options_.recent_event_bytes / context_.shard.count};
  RequestTable table_;
  LockTable locks_{context_, table_, replicas_, clocks_};
  KeptCuts cuts_{context_, outbox_, peers_};
  Heartbeats heartbeats_;
  Admission admission_;
  ScanInbox scans_;
  RequestAnswers answers_{context_, effects_,   outbox_, replicas_,
                          routes_,  admission_, system_, scans_};
  RequestRouter requests_;
  ReplicaLifecycle lifecycle_;
  SystemGroupClient system_client_;
  ClusterMembership membership_;
  CutLinks cut_links_{context_, peers_};
  FollowerDigests digests_{replicas_};
  RollCalls roll_calls_;
  LocalScans local_scans_;
  GetExecutor gets_{context_, effects_, replicas_, expiry_, locks_, roll_calls_, requests_};
  WriteExecutor writes_{context_, replicas_, routes_, disk_, expiry_, locks_, requests_};
  CopyClaimExecutor claims_{context_, clocks_, answers_, requests_};
  AdminExecutor admin_{context_, system_, claims_, requests_};
  ScanGatherer scan_gatherer_{context_, effects_,     routes_,   admission_,
                              cuts_,    local_scans_, requests_, scans_};
  ScanExecutor scan_executor_{context_, effects_, peers_,      replicas_, expiry_,
                              locks_,   cuts_,    roll_calls_, requests_};
  PollExecutor polls_{context_, effects_, replicas_, expiry_, locks_, recent_, requests_};
  Watches watches_{context_, effects_, admission_, requests_};
  TransactionService transactions_{
      {context_, effects_, replicas_, routes_, expiry_, locks_, requests_, gets_},
      answers_,
      writes_};
};

// Splits the options of a whole node into those for each of its `count` shards.
[[nodiscard]] std::vector<Node::Options> Divide(Node::Options options, uint32_t count);

}  // namespace kvd::node
