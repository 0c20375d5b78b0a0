// The components of a Node, and the work that passes between them:
//
//   requests               Admission, RequestTable, RequestRouter, RoutingTable, RequestAnswers,
//                          Subrequests
//   executing them         GetExecutor, WriteExecutor, AdminExecutor, CopyClaimExecutor
//   scans                  ScanService, AtomicPages, ReadBounds
//   reads without locks    OptimisticReader, ShardLookups
//   event logs             EventLogs
//   watches                WatchService
//   transactions           LockTable, TransactionService with its ReadBarrier, KeptCuts
//   who is in the cluster  ClusterMembership, SystemGroupClient; SystemGroup, if it is led here
//   the replicas here      Replicas, ReplicaLifecycle
//   replicas that lag      LogRetention, LogSender, SnapshotSender, SnapshotReceiver
//   peers                  Peers (who is reachable), CutLinks, PeerIncarnations, PeerOutbox,
//                          Heartbeats
//   keys that expire       Clocks, Expiry
//   this node's health     Leadership, DiskSpace, DiskBacklog, StallDetector, SlownessDetector,
//                          Damage, Incidents
//   repair                 ReplicaChecks, Verifier, RenewalPlanner
//
// The components share one Context, query each other through their public methods, and add the I/O
// that they need to one Effects.
//
// Pure. Threading: confined to one shard.
#pragma once

#include <optional>
#include <string_view>

#include "server/node/catch_up/log_retention.h"
#include "server/node/catch_up/log_sender.h"
#include "server/node/catch_up/snapshot_receiver.h"
#include "server/node/catch_up/snapshot_sender.h"
#include "server/node/catch_up/turns.h"
#include "server/node/cluster/cluster_membership.h"
#include "server/node/cluster/system_group.h"
#include "server/node/cluster/system_group_client.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/core/view.h"
#include "server/node/event_log/event_logs.h"
#include "server/node/expiry/expiry.h"
#include "server/node/heartbeats.h"
#include "server/node/incidents.h"
#include "server/node/locks/lock_table.h"
#include "server/node/optimistic/optimistic_reader.h"
#include "server/node/optimistic/shard_lookups.h"
#include "server/node/options.h"
#include "server/node/peers/clocks.h"
#include "server/node/peers/cut_links.h"
#include "server/node/peers/peer_incarnations.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/repair/renewal_planner.h"
#include "server/node/repair/replica_checks.h"
#include "server/node/repair/verifier.h"
#include "server/node/replica_lifecycle.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/disk_backlog.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/kept_cuts.h"
#include "server/node/replicas/leadership.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/slowness_detector.h"
#include "server/node/replicas/stall_detector.h"
#include "server/node/requests/admin_executor.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/get_executor.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/roll_calls.h"
#include "server/node/requests/routing_table.h"
#include "server/node/requests/subrequests.h"
#include "server/node/requests/write_executor.h"
#include "server/node/scan/atomic_pages.h"
#include "server/node/scan/read_bounds.h"
#include "server/node/scan/scan_service.h"
#include "server/node/transactions/transaction_service.h"
#include "server/node/watch/watch_service.h"

namespace kvd::node {

struct NodeParts {
  NodeParts(NodeOptions given, Instant now);
  NodeParts(const NodeParts&) = delete;
  NodeParts& operator=(const NodeParts&) = delete;

  // Called when a topology takes effect: the first one, which starts the node, or a newer one.
  void OnTopology(Instant now);
  void Adopt(Instant now);
  void AdoptNext(Instant now);
  void ForgetPeer(NodeId peer);  // It is no member any more.

  void OnShardMessage(ShardMessage message);  // In shard_notes.cc.
  void OnFrame(NodeId peer, Frame&& frame, Instant now);
  void OnRaftMessages(NodeId peer, const Frame& frame, Instant now);
  void OnChunk(NodeId peer, SnapshotChunk chunk);
  [[nodiscard]] bool IsBacklogFull() const;
  void OnMembership(NodeId peer, const topology::Envelope& envelope, const Membership& message,
                    Instant now);
  void OnCheckOrder(NodeId peer, Epoch epoch, const CheckOrder& order);
  void HearAgain(Instant now);
  void OnHealth(const heartbeat::HealthChange& change, Instant now);
  void NoteDuplicateName(const topology::HelloRequest& request);
  void Beat(Instant now);

  // Passes pending work between the components until none is left.
  void Settle();
  void SettleReplicas();
  void SettleRollCalls();
  void OnOwnershipLost(PartitionId partition);
  void SettleSystemGroup();
  void ReadTopology(uint64_t number);
  void WriteTopology(SystemGroup::Write write);

  [[nodiscard]] ClusterView ViewCluster(Instant now) const;
  [[nodiscard]] topology::Health HealthOfMembers() const;

  NodeOptions options;
  Context context;
  Effects effects;
  PeerOutbox outbox{context, effects};
  topology::Founding founding{options.founding};
  std::optional<Peers> peers;        // nullopt until the node has a topology.
  std::optional<Replicas> replicas;  // nullopt until the node has a topology.
  ShardMessage early_notes;          // They wait for the topology.
  LogRetention retention{options.replicas.small_log_bytes, context, effects, replicas};
  LogSender log_sender{options.replicas.catch_up_window_bytes, context, effects, replicas};
  Turns turns{context, effects.shard_mail};
  SnapshotSender snapshots;
  SnapshotReceiver snapshot_receiver{options.system.bytes_per_second, context, effects, outbox,
                                     replicas};
  SystemGroup system{options.system};
  // SystemGroup repeats a refused read at once, and the router may refuse it at once. So that
  // Settle() ends, the next attempt waits for the next call of it.
  bool is_topology_read_refused = false;
  PeerIncarnations incarnations{context, effects, outbox};
  DiskBacklog backlog;
  StallDetector stalls;
  SlownessDetector slowness{context, outbox, peers};
  RoutingTable routes{options.majority_timeout, context, peers, replicas, stalls};
  DiskSpace disk{context, outbox, peers, replicas};
  Damage damage{context.shard, effects, outbox, replicas};
  Leadership leadership{options.handback, options.replicas, context, peers, replicas, disk,
                        damage,           stalls,           slowness};
  Clocks clocks{context};
  Expiry expiry{context, effects, replicas, clocks};
  ReadBounds bounds{options.recent_changes};
  RequestTable table;
  LockTable locks{context, table, replicas, clocks};
  KeptCuts cuts{options.limits, context, outbox, peers};
  Admission admission{options.limits, context, founding};
  RequestAnswers answers{context, effects, outbox, replicas, routes, admission};
  RequestRouter requests;
  Subrequests subrequests{context, effects, answers, requests};
  ReplicaLifecycle lifecycle;
  SystemGroupClient system_client{context, outbox, peers, replicas, disk, founding, system};
  ClusterMembership membership{options.founding.peers, context, effects, outbox, peers, founding,
                               system_client};
  CutLinks cut_links{context, peers};
  FollowerDigests digests{replicas};
  RollCalls roll_calls;
  GetExecutor gets{context, effects, replicas, expiry, locks, roll_calls, requests};
  WriteExecutor writes{context, effects, replicas, routes, disk, expiry, locks, requests};
  CopyClaimExecutor claims{context, clocks, subrequests, requests};
  ReplicaChecks checks{context, effects, outbox, replicas, damage};
  Verifier verifier{context, peers, checks, requests};
  RenewalPlanner renewal{context, effects, peers, damage, checks, system_client};
  AdminExecutor admin{context, system, claims, verifier, requests};
  ScanService scans;
  TransactionService transactions{
      {context, effects, replicas, peers, routes, expiry, locks, cuts, requests, subrequests, gets},
      writes,
      [this](std::string_view key) { return watches.polls.IsAwaited(key); }};
  AtomicPages atomic_pages{transactions.shard(), transactions.barrier(), bounds, scans.gatherer};
  EventLogs event_logs{transactions.shard()};
  ShardLookups lookups;
  OptimisticReader reads{options.optimistic_read_tries, context, effects, bounds, requests, lookups,
                         transactions.reader()};
  WatchService watches;
  Incidents incidents;
  Heartbeats heartbeats{context,    outbox, peers,          replicas, disk,      damage,  stalls,
                        leadership, clocks, watches.recent, locks,    incidents, slowness};
};

}  // namespace kvd::node
