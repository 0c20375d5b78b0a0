#include "server/node/node_parts.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>
#include <variant>

#include "common/hash.h"
#include "server/node/core/shard.h"
#include "server/node/replicas/group_members.h"

namespace kvd::node {
namespace {

// The client number in the request ids that this shard generates. It changes with every restart.
uint64_t ClientId(const Context& context) {
  return (Hash64(context.card.uuid.ToBytes()) ^ context.incarnation.nonce) + context.shard.index;
}

// Request tickets and stream ids begin above it, so that no late answer to an earlier run counts. A
// run has numbers for 35 years at a million a second. The two highest bits are left to mark kinds.
uint64_t LastNumber(const Context& context) {
  return (context.incarnation.counter % 4096) << 50U;
}

}  // namespace

NodeParts::NodeParts(NodeOptions given, Instant now)
    : options(std::move(given)),
      context({.shard = options.shard,
               .card = options.founding.self,
               .incarnation = options.founding.incarnation,
               .now = now}),
      snapshots(options.snapshots, context, effects, outbox, replicas, LastNumber(context)),
      stalls({.log_stalled_after = options.stalled_after,
              .data_stalled_after = options.data_stalled_after,
              .pause = options.stall_pause},
             context, outbox, effects, peers, replicas, backlog),
      table(context.shard, LastNumber(context)),
      requests(options.retry_every, ClientId(context), context, table, answers, outbox, peers,
               replicas, routes, admission, clocks, expiry, cuts, damage),
      lifecycle(options, std::bind_front(&NodeParts::HealthOfMembers, this), context, effects,
                outbox, peers, replicas, routes, expiry, requests),
      roll_calls(context, outbox, peers, replicas, digests, table, LastNumber(context)),
      scans{.indexes = {context, outbox, replicas, digests},
            .shard_confirmer = {context, effects, peers, replicas, expiry, scans.indexes,
                                LastNumber(context)},
            .confirmer = {context, effects, scans.shard_confirmer},
            .reader = {context, effects, outbox, replicas, expiry, bounds, scans.confirmer},
            .rounds = {context, outbox, peers, replicas, stalls, bounds, scans.confirmer,
                       scans.reader, LastNumber(context)},
            .gatherer = {context, effects, routes, admission, cuts, bounds, scans.rounds, requests,
                         subrequests},
            .executor = {context, effects, peers, replicas, expiry, locks, cuts, bounds, roll_calls,
                         requests}},
      lookups(context, effects, outbox, peers, replicas, digests, expiry, locks, bounds, stalls,
              damage, LastNumber(context)),
      watches{.recent = {context, options.recent_event_bytes},
              .polls = {context, effects, replicas, expiry, locks, cuts, watches.recent, requests},
              .moments = {transactions.shard(), admission, clocks, transactions.barrier()},
              .first_pages = {context, admission, clocks, subrequests},
              .clients = {context, effects, admission, subrequests, watches.moments,
                          watches.first_pages}} {
  requests.SetExecutors({&gets, &writes, &admin, &atomic_pages, &scans.executor, &watches.polls,
                         &reads, &transactions.cut_executor(), &transactions, &gets, &gets,
                         &transactions.range_reader(), &event_logs, &event_logs},
                        transactions.coordinator());
  if (founding.topology() != nullptr) Adopt(now);
  membership.TakeFoundingEffects();
  effects.shard_mail = {};  // The other shards load the topology from disk.
  if (damage.is_found()) outbox.TellShards(DamageFound());
  damage.SetRemembered(options.was_damaged);
  for (const auto ago : options.crashed_ago) incidents.Note({Incident::Kind::kCrash}, now - ago);
}

void NodeParts::HearAgain(Instant now) {
  for (auto& [peer, frame] : incarnations.TakeHeldBack()) OnFrame(peer, std::move(frame), now);
}

void NodeParts::OnTopology(Instant now) {
  if (peers) return AdoptNext(now);
  Adopt(now);
  if (context.topology->epoch == topology::kFoundingEpoch) leadership.OnFounded(now);
}

void NodeParts::Adopt(Instant now) {
  membership.Adopt();
  incarnations.Start(std::move(options.incarnations));
  peers.emplace(options.peers, context.shard, *context.topology, context.self, now);
  options.replicas.seed ^= ClientId(context);
  // The applied entries that all replicas keep should fit the CPU's cache.
  options.replicas.cache_bytes /= std::clamp(context.topology->partitions() / 256, 1U, 8U);
  replicas.emplace(options.replicas, context.self, context.incarnation.nonce);
  std::map<PartitionId, Status> damages;
  for (const RecoveredReplica& one : options.recovered) {
    if (!one.damage.ok()) damages.emplace(one.partition, one.damage);
    locks.OnReplaced(one.partition, one.transactions);
  }
  lifecycle.Start(std::exchange(options.recovered, {}), options.tombstones, now);
  for (const auto& [partition, why] : damages) damage.Note(partition, why, Soundness::kHalted);
  damage.Restore(std::exchange(options.outvoted, {}));
  membership.Publish();
}

void NodeParts::AdoptNext(Instant now) {
  if (!membership.AdoptNext(now)) return admission.Close();
  const topology::Topology& topology = *context.topology;
  incarnations.KeepOnly(topology);
  for (const NodeId peer : peers->ids()) {
    if (topology.Find(peer) == nullptr) ForgetPeer(peer);
  }
  peers->SetMembers(topology, context.self, now);
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    replicas->SetOrder(PartitionId{p}, context.DesiredNodes(PartitionId{p}));
  }
  replicas->SetOrder(topology::kSystemPartition, context.DesiredNodes(topology::kSystemPartition));
  membership.Publish();
  requests.RouteWaiting(now);
}

void NodeParts::ForgetPeer(NodeId peer) {
  clocks.ForgetPeer(peer);
  cut_links.ForgetPeer(peer);
  incidents.ForgetPeer(peer);
  leadership.ForgetPeer(peer);
  replicas->ForgetPeer(peer);
  routes.ForgetPeer(peer);
  slowness.ForgetPeer(peer);
}

void NodeParts::OnHealth(const heartbeat::HealthChange& change, Instant now) {
  leadership.OnHealth(change, now);
  if (change.to == heartbeat::PeerHealth::kAlive) return;
  requests.OnPeerLost(change.peer, now);
  if (peers->HeardAgo(change.peer, now)) incidents.OnLost(change.peer, /*is_closed=*/false, now);
}

void NodeParts::NoteDuplicateName(const topology::HelloRequest& request) {
  constexpr size_t kLongestAddress = 261;  // A host name and a port. Heartbeats must stay small.
  if (!peers || !request.join || request.terms.name != context.topology->cluster_name) return;
  const topology::NodeCard& card = request.from;
  const topology::Member* member = context.topology->FindName(card.name);
  if (member == nullptr || member->card.uuid == card.uuid) return;
  const bool runs = member->id == context.self || peers->IsReachable(member->id);
  const bool is_wiped = !runs && card.peer_address == member->card.peer_address;
  if (is_wiped || card.peer_address.size() > kLongestAddress) return;
  incidents.Note(
      {.kind = Incident::Kind::kDuplicateName, .node = card.name, .detail = card.peer_address},
      context.now);
}

void NodeParts::OnFrame(NodeId peer, Frame&& frame, Instant now) {
  if (!peers) return;
  const topology::Member* sender = context.topology->Find(peer);
  const auto& envelope = frame.envelope;
  auto refusal = CheckEnvelope(envelope, context.topology->cluster_id, context.card);
  if (context.departed.contains(peer)) return;
  if (refusal || sender == nullptr || envelope.from != sender->card.uuid) {
    effects.log.push_back({LogLevel::kWarn,
                           "node",
                           refusal ? "peer frame dropped, it is not for this node"
                                   : "peer frame dropped, unknown sender",
                           {{"peer", context.NameOf(peer)}, {"from", envelope.from.ToString()}}});
    return;
  }
  if (!incarnations.Accept(peer, frame)) return;
  if (peers->OnFrame(peer, envelope.from_incarnation, frame.heartbeat, now)) {
    leadership.OnRestart(peer, now);
    incidents.OnRestarted(peer);
  }
  if (frame.heartbeat) {
    clocks.OnHeartbeat(peer, envelope.from_incarnation, *frame.heartbeat);
    cut_links.OnHeartbeat(peer, *frame.heartbeat);
    routes.OnHeartbeat(peer, *frame.heartbeat);
    if (frame.heartbeat->watched) watches.recent.OnWatchedPeer();
  }
  peers->OnTraffic(peer, frame, now);
  slowness.OnFrame(peer, frame);
  if (frame.reply_now) outbox.AnswerSoon(peer);
  OnRaftMessages(peer, frame, now);
  membership.OnMembership(peer, envelope, frame.membership);  // Needs the epoch of every frame.
  if (!frame.membership.empty()) OnMembership(peer, envelope, frame.membership, now);
  for (Forward& forward : frame.forwards) requests.OnForward(peer, std::move(forward), now);
  for (ForwardReply& reply : frame.replies) {
    ScanRounds::IsOfRound(reply.id) ? scans.rounds.OnReply(peer, std::move(reply))
                                    : requests.OnForwardReply(peer, std::move(reply), now);
  }
  if (!frame.scan_batches.empty() || !frame.roll_calls.empty()) requests.NoteOtherRequest();
  for (ScanBatch& batch : frame.scan_batches) scans.reader.Add(peer, std::move(batch));
  for (RollCall& message : frame.roll_calls) {
    if (!message.for_scans) {
      roll_calls.OnMessage(peer, message);
    } else if (message.is_answer && ShardLookups::IsOfLookup(message.number)) {
      lookups.OnReadIndexes(peer, std::move(message));
    } else {
      scans.indexes.OnMessage(peer, std::move(message));
    }
  }
  cuts.Renew(frame.cuts);
  cuts.Drop(frame.released_snapshots);
  for (const SnapshotAck& ack : frame.chunk_acks) snapshots.OnAck(peer, ack);
  for (SnapshotChunk& chunk : frame.chunks) OnChunk(peer, std::move(chunk));
  if (!frame.heartbeat) return;
  if (peers->IsTimeToBeat(now, /*awake=*/true)) Beat(now);
  // After Beat(), which notices a pause of this node.
  if (peers->IsReachable(peer)) incidents.OnReached(peer, context.NameOf(peer), now);
}

void NodeParts::OnRaftMessages(NodeId peer, const Frame& frame, Instant now) {
  const uint64_t settled = frame.heartbeat ? frame.heartbeat->settled : 0;
  // The peer echoes a timestamp of this node, so a value in the future is invalid.
  const bool is_stamp =
      settled != 0 && settled <= static_cast<uint64_t>(now.time_since_epoch().count());
  const bool is_full = IsBacklogFull();
  for (size_t i = 0; i < frame.raft.size(); ++i) {
    const size_t later = i + Replicas::kAnnounceAhead;
    if (later < frame.raft.size()) replicas->Announce(PartitionOf(frame.raft[later].group));
    const GroupMessage& message = frame.raft[i];
    // As if it were lost. The leader probes with each heartbeat until an append is answered.
    const bool is_append = std::holds_alternative<raft::AppendRequest>(message.message.body);
    if (is_full && is_append && message.group != kSystemGroup) continue;
    const bool is_covered = is_stamp && frame.heartbeat->shard.Holds(PartitionOf(message.group));
    const Instant as_of = is_covered ? Instant(Duration(settled)) : Instant::min();
    if (!replicas->Step(peer, message, as_of, now)) lifecycle.OnAbsent(peer, message);
  }
}

// A shard whose applier is idle takes entries in any case, so that a stalled one stops no other.
bool NodeParts::IsBacklogFull() const {
  const uint64_t own = backlog.unapplied_bytes();
  return own > 0 &&
         own + context.other_shards.unapplied_bytes > admission.limits().max_unapplied_bytes;
}

void NodeParts::OnChunk(NodeId peer, SnapshotChunk chunk) {
  // The sender repeats unanswered chunks for ever, and each copy would wait in memory.
  if (stalls.is_applier_stalled()) return;
  if (replicas->Holds(chunk.group, chunk.to) && !disk.LacksSpaceFor(chunk)) {
    snapshot_receiver.OnChunk(peer, std::move(chunk));
  } else {
    snapshot_receiver.Refuse(peer, chunk);
  }
}

void NodeParts::OnMembership(NodeId peer, const topology::Envelope& envelope,
                             const Membership& message, Instant now) {
  lifecycle.OnMembership(peer, message);
  system_client.OnMembership(peer, envelope, message);
  lifecycle.OnSteps(peer, envelope.epoch, message, now);
  for (const CheckOrder& order : message.check_orders) OnCheckOrder(peer, envelope.epoch, order);
  for (const CheckReport& report : message.check_reports) {
    verifier.OnReport(peer, report);
    renewal.OnReport(peer, report);
  }
}

void NodeParts::OnCheckOrder(NodeId peer, Epoch epoch, const CheckOrder& order) {
  if (order.kind != CheckOrder::Kind::kOutvoted) return checks.OnOrder(peer, epoch, order);
  const LocalReplica* replica = replicas->Get(order.partition);
  if (replica == nullptr) return;
  damage.OnOutvoted(*replica);
  cuts.Forget(order.partition);
  requests.OnReplicaRemoved(order.partition);
}

void NodeParts::Beat(Instant now) {
  const Duration late = peers->TakeBeatDelay();
  incidents.OnBeat(late, now);
  leadership.SetRoundTrips(peers->RoundTrips());
  replicas->disk_delay().SetOfPeers(peers->LongestDiskDelay());
  stalls.Examine();
  slowness.Examine(late);
  leadership.HandOver(now);
  disk.SpareFullDisks();
  heartbeats.Send(now);
  lifecycle.Inquire(now);
  membership.SeekSilent(now);
  checks.ForgetOld();
  renewal.ReportLeaders(*replicas);
  if (renewal.HasWork()) renewal.Tend(ViewCluster(now));
}

void NodeParts::Settle() {
  if (!replicas) return;
  if (retention.HasWork()) retention.Settle();
  is_topology_read_refused = false;
  do {
    gets.ConfirmReads();
    SettleReplicas();
    if (roll_calls.HasWork() && !replicas->HasEffects()) SettleRollCalls();
    if (scans.rounds.HasWork() && !replicas->HasEffects()) scans.rounds.Settle();
    if (reads.HasWork() && !replicas->HasEffects()) reads.Settle();
    if (!log_sender.is_idle()) log_sender.Settle();
    if (!snapshots.is_idle()) snapshots.Settle();
    if (subrequests.HasWork()) subrequests.Settle();
    if (!is_topology_read_refused) SettleSystemGroup();
    if (claims.HasWork()) claims.Settle();
    if (transactions.HasWork()) transactions.Settle();
    scans.Settle();
    watches.Settle();
  } while (replicas->HasEffects() || gets.MayConfirm() || scans.HasWork() || watches.HasWork() ||
           transactions.HasWork() || roll_calls.HasWork() || claims.HasWork() ||
           subrequests.HasWork() || reads.HasWork());
}

void NodeParts::SettleReplicas() {
  const Replicas::Happened happened =
      replicas->Collect(effects, [this](NodeId peer) -> Frame& { return outbox.FrameTo(peer); });
  for (const raft::ConfirmedRead& read : happened.reads) {
    if (ScanExecutor::IsOfScan(read.id)) {
      scans.executor.OnConfirmed(read);
    } else if (PollExecutor::IsOfPoll(read.id)) {
      watches.polls.OnConfirmed(read);
    } else {
      gets.OnConfirmed(read);
    }
  }
  for (const raft::ReadId read : happened.lost_reads) gets.OnReadLost(read);
  for (const PartitionId partition : happened.leader_changed) {
    // Remember the leader: if this node loses contact, other nodes can still relay to it.
    const raft::Replica& replica = *replicas->Find(partition);
    const auto leader = replica.leader();
    if (leader && leader->node != context.self) {
      routes.Learn(partition,
                   {.term = replica.term(), .node = leader->node, .replica = leader->id});
    }
    if (partition == topology::kSystemPartition) system_client.OnLeaderChanged();
    watches.polls.OnLeaderChanged(partition);
    if (replica.role() != raft::Role::kLeader) OnOwnershipLost(partition);
    requests.RouteWaiting(partition, context.now);
  }
  for (const auto& [partition, follower] : happened.snapshots_wanted) {
    snapshots.Want(partition, follower);
  }
  for (const FetchJob& job : happened.fetches) log_sender.Want(job);
  if (!happened.leader_changed.empty()) disk.SpareFullDisks();
}

void NodeParts::SettleRollCalls() {
  for (const RollCalls::Verdict& verdict : roll_calls.Settle()) {
    Request* request = table.Find(verdict.read);
    if (request == nullptr) continue;
    request->is_scan_part() ? scans.executor.OnRollCall(verdict, *request)
                            : gets.OnRollCall(verdict, *request);
  }
}

void NodeParts::OnOwnershipLost(PartitionId partition) {
  transactions.OnOwnershipLost(partition);
  gets.OnOwnershipLost(partition);
  writes.OnOwnershipLost(partition, admission.limits().request_default);
  if (!stalls.is_applier_stalled()) return;
  // These would wait for the applier until their deadlines, though another node serves. The lock
  // table must keep its intents, because the replica stays.
  writes.OnReplicaRemoved(partition);
  gets.OnReplicaRemoved(partition);
}

topology::Health NodeParts::HealthOfMembers() const {
  topology::Health health = {{context.self, HealthOf(heartbeats.LoadAt(context.now))}};
  for (const NodeId peer : peers->ids()) {
    NodeView view{.card = {}};
    peers->Describe(peer, context.now, view);
    health.emplace(peer, HealthOf(view.load));
  }
  return health;
}

void NodeParts::ReadTopology(uint64_t number) {
  Get get{.key = std::string(kTopologyKey)};
  subrequests.SendToSystemGroup(std::move(get), [this, number](const Result& result) {
    is_topology_read_refused = std::holds_alternative<Refusal>(result);
    system.OnRead(number, result, *context.topology, context.now);
    // Tell the system group's leader about this node too. No peer does that on its behalf.
    system.OnAnnounced(context.card, context.now);
  });
}

void NodeParts::WriteTopology(SystemGroup::Write write) {
  Command put{.mutation = KeyWrite{.key = std::string(kTopologyKey),
                                   .value = std::move(write.record),
                                   .if_version = write.if_version,
                                   .is_plain = true}};
  subrequests.SendToSystemGroup(std::move(put),
                                [this, number = write.number](const Result& result) {
                                  system.OnWritten(number, result, context.now);
                                });
}

void NodeParts::SettleSystemGroup() {
  if (system.NextWakeAt() <= context.now) {
    system.Advance(peers->Unreachable(), clocks.Median().value_or(0), context.now,
                   HealthOfMembers());
  }
  if (!system.HasEffects()) return;
  SystemGroup::Effects wanted = system.TakeEffects();
  std::ranges::move(wanted.log, std::back_inserter(effects.log));
  if (wanted.read) ReadTopology(*wanted.read);
  if (wanted.write) WriteTopology(*std::move(wanted.write));
  if (wanted.decided) membership.Supersede(*wanted.decided);
  if (wanted.poll) system_client.Poll(*wanted.poll);
  for (const auto& [leader, step] : wanted.steps) lifecycle.SendStep(leader, step, context.now);
  for (auto& [node, refusal] : wanted.join_answers) {
    system_client.SendJoinAnswer({node, std::move(refusal)});
  }
  for (auto& [ticket, result] : wanted.told) {
    if (result) {
      requests.Finish(ticket, *std::move(result));
    } else {
      requests.RouteElsewhere(ticket, context.now);
    }
  }
}

}  // namespace kvd::node
