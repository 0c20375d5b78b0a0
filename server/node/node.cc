#include "server/node/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/check.h"
#include "common/hash.h"
#include "server/node/core/shard.h"

namespace kvd::node {
namespace {

// The client number in the request ids that this shard generates. It changes with every restart.
uint64_t ClientId(const Context& context) {
  return (Hash64(context.card.uuid.ToBytes()) ^ context.incarnation.nonce) + context.shard.index;
}

// An upper bound on the request tickets and snapshot stream ids of all earlier runs of this node.
uint64_t LastNumber(const Context& context) {
  return context.incarnation.counter << 40U;
}

}  // namespace

Node::Node(Options options, Instant now)
    : options_(std::move(options)),
      context_({.shard = options_.shard,
                .card = options_.founding.self,
                .incarnation = options_.founding.incarnation,
                .now = now}),
      outbox_(context_, effects_),
      founding_(options_.founding),
      snapshots_(options_.snapshots, context_.shard, LastNumber(context_)),
      system_(options_.system),
      incarnations_(context_, effects_, outbox_),
      routes_(options_.majority_timeout, context_, peers_, replicas_),
      disk_(context_, outbox_, peers_, replicas_, snapshots_),
      damage_(context_, effects_, outbox_),
      leadership_({.handback = options_.handback,
                   .hand_back_every = options_.replicas.rebalance_every,
                   .rank_delay = options_.replicas.rank_delay,
                   .stalled_after = options_.stalled_after,
                   .stall_pause = options_.stall_pause},
                  now, context_, effects_, peers_, replicas_, disk_, damage_),
      clocks_(context_),
      expiry_(context_, effects_, replicas_, clocks_),
      table_(context_.shard, LastNumber(context_)),
      heartbeats_(now, context_, outbox_, peers_, replicas_, disk_, damage_, leadership_, clocks_,
                  recent_, locks_),
      admission_(options_.limits, context_, founding_),
      requests_({.retry_every = options_.retry_every, .client_id = ClientId(context_)}, context_,
                table_, answers_, outbox_, replicas_, routes_, admission_, clocks_, expiry_, cuts_),
      lifecycle_(
          {.inquire_every = options_.inquire_every, .reconciles = options_.system.reconciles}, now,
          context_, effects_, outbox_, peers_, replicas_, snapshots_, routes_, expiry_, requests_),
      system_client_(context_, outbox_, peers_, replicas_, disk_, founding_, system_),
      membership_(options_.founding.peers, now, context_, effects_, outbox_, peers_, founding_,
                  system_client_),
      roll_calls_(context_, outbox_, peers_, replicas_, digests_, table_, LastNumber(context_)),
      local_scans_(context_, effects_, outbox_, peers_, replicas_, digests_, expiry_, scans_,
                   LastNumber(context_)) {
  requests_.SetExecutors({&gets_, &writes_, &admin_, &scan_gatherer_, &scan_executor_, &polls_,
                          &transactions_.reader(), &transactions_.reader(), &transactions_},
                         transactions_.coordinator());
  if (founding_.topology() != nullptr) Adopt(now);
  membership_.TakeFoundingEffects();
  effects_.shard_messages.clear();  // The other shards load the topology from disk.
}

Node::~Node() = default;

void Node::Advance(Instant now) {
  context_.now = now;
  if (context_.shard.is_first()) founding_.Advance(now);
  membership_.TakeFoundingEffects();
  requests_.Advance(now);
  if (!peers_) return;
  Peers::Changes changes = peers_->Advance(now);
  for (LogLine& line : changes.log) outbox_.LogOnce(std::move(line));
  for (const heartbeat::HealthChange& change : changes.health) OnHealth(change, now);
  replicas_->Advance(now);
  snapshots_.Advance(now);
  expiry_.Advance();
  polls_.Advance();
  watches_.Advance();
  transactions_.Advance();
  cuts_.Advance(disk_.headroom().full);
  if (!context_.departed.empty()) membership_.ForgetDeparted(now);
  requests_.Retry(now);
  if (peers_->IsTimeToBeat(now)) Beat(now);
  heartbeats_.SendUrgent(now);
}

void Node::OnWallClock(UnixMillis wall, Instant now) {
  context_.now = now;
  clocks_.OnWallClock(wall);
  if (replicas_) replicas_->OnWallClock(wall);
}

Instant Node::NextWakeAt() const {
  Instant wake = std::min({requests_.NextWakeAt(), gets_.NextWakeAt(), roll_calls_.NextWakeAt()});
  if (context_.shard.is_first()) wake = std::min(wake, founding_.NextWakeAt());
  if (!peers_) return wake;
  return std::min({wake, peers_->NextWakeAt(), replicas_->NextWakeAt(), snapshots_.NextWakeAt(),
                   system_.NextWakeAt(), expiry_.NextWakeAt(), polls_.NextWakeAt(),
                   watches_.NextWakeAt(), transactions_.NextWakeAt(), cuts_.NextWakeAt(),
                   local_scans_.NextWakeAt()});
}

Effects Node::TakeEffects() {
  Settle();
  if (recent_.is_recording()) {
    for (partition::ApplyJob& job : effects_.applies) job.is_watched = true;
  }
  outbox_.Send();
  for (const auto& [peer, frame] : effects_.frames) peers_->OnTraffic(peer, frame, context_.now);
  // This runs for every batch of events, and does half the work of std::exchange(effects_, {}).
  Effects taken = std::move(effects_);
  std::destroy_at(&effects_);
  std::uninitialized_default_construct_n(&effects_, 1);
  return taken;
}

void Node::OnHello(topology::HelloId id, const topology::HelloRequest& request, Instant now) {
  context_.now = now;
  founding_.OnHello(id, request);
  membership_.TakeFoundingEffects();
}

void Node::OnHelloAnswer(const std::string& name, const topology::HelloResponse& response,
                         Instant now) {
  context_.now = now;
  founding_.OnHelloAnswer(name, response);
  membership_.TakeFoundingEffects();
}

void Node::OnBound(Instant now) {
  context_.now = now;
  founding_.OnBound();
  membership_.TakeFoundingEffects();
}

void Node::OnTopologyStored(Instant now) {
  context_.now = now;
  founding_.OnStored();
  OnTopology(now);
  membership_.TakeFoundingEffects();
}

void Node::OnShardMessage(ShardMessage message, Instant now) {
  context_.now = now;
  if (message.topology) {
    founding_.TakeOver(*std::move(message.topology));
    OnTopology(now);
  }
  if (message.damaged) damage_.OnTold();
  for (ScanOrder& order : message.scan_orders) scan_gatherer_.OnOrder(std::move(order));
  for (ScanResult& result : message.scan_results) scan_gatherer_.OnResult(std::move(result));
  for (PollOrder& order : message.poll_orders) requests_.AskForWatch(std::move(order));
  for (PollResult& result : message.poll_results) watches_.OnResult(std::move(result));
  for (ErrandOrder& order : message.errand_orders) requests_.AskForErrand(std::move(order));
  for (ErrandResult& result : message.errand_results) transactions_.OnResult(std::move(result));
  cuts_.Renew(message.cuts);
  // Errands come from any shard, and may overtake the topology that the first one sends.
  if (membership_.has_left() || (!peers_ && !message.errand_orders.empty())) return;
  KVD_CHECK(peers_.has_value(), "the topology comes before what depends on it");
  if (message.incarnations) {
    incarnations_.TakeOver(*std::move(message.incarnations));
    HearAgain(now);
  }
  OnMembership(context_.self, outbox_.EnvelopeTo(context_.self), message.membership, now);
}

void Node::OnIncarnationsStored(Instant now) {
  context_.now = now;
  incarnations_.OnStored();
  HearAgain(now);
}

void Node::HearAgain(Instant now) {
  for (auto& [peer, frame] : incarnations_.TakeHeldBack()) OnFrame(peer, std::move(frame), now);
}

void Node::OnTopology(Instant now) {
  if (peers_) return AdoptNext(now);
  Adopt(now);
  if (context_.topology->epoch == topology::kFoundingEpoch) leadership_.OnFounded(now);
}

void Node::Adopt(Instant now) {
  membership_.Adopt();
  incarnations_.Start(std::move(options_.incarnations));
  peers_.emplace(options_.peers, context_.shard, *context_.topology, context_.self, now);
  options_.replicas.seed ^= ClientId(context_);
  replicas_.emplace(options_.replicas, context_.self);
  LogReignsIfPermitted();
  for (const RecoveredReplica& one : options_.recovered) {
    locks_.OnReplaced(one.partition, one.transactions);
  }
  lifecycle_.Start(std::exchange(options_.recovered, {}), options_.tombstones, now);
  membership_.Publish();
}

void Node::AdoptNext(Instant now) {
  if (!membership_.AdoptNext(now)) return admission_.Close();
  const topology::Topology& topology = *context_.topology;
  incarnations_.KeepOnly(topology);
  peers_->SetMembers(topology, context_.self, now);
  LogReignsIfPermitted();
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    replicas_->SetOrder(PartitionId{p}, context_.DesiredNodes(PartitionId{p}));
  }
  replicas_->SetOrder(topology::kSystemPartition,
                      context_.DesiredNodes(topology::kSystemPartition));
  membership_.Publish();
  requests_.RouteWaiting(now);
}

void Node::LogReignsIfPermitted() {
  if (context_.topology->Permits(Feature::kReigns))
    replicas_->LogReigns(context_.incarnation.nonce);
}

void Node::OnLinkUp(NodeId peer, Instant now) {
  context_.now = now;
  if (!peers_) return;
  peers_->OnLinkUp(peer);
  heartbeats_.SendTo(peer, now);
  leadership_.OnLinkUp(now);
}

void Node::OnLinkDown(NodeId peer, Instant now) {
  context_.now = now;
  if (!peers_) return;
  peers_->OnLinkDown(peer, now);
  outbox_.Drop(peer);
  incarnations_.OnLinkDown(peer);
  replicas_->OnLinkDown(peer);
  snapshots_.OnLinkDown(peer);
  requests_.OnPeerLost(peer, now);
}

void Node::OnRefused(NodeId peer, Instant now) {
  context_.now = now;
  if (peers_) peers_->OnRefused(peer, now);
}

void Node::OnHealth(const heartbeat::HealthChange& change, Instant now) {
  leadership_.OnHealth(change, now);
  if (change.to != heartbeat::PeerHealth::kAlive) requests_.OnPeerLost(change.peer, now);
}

void Node::OnFrame(NodeId peer, Frame frame, Instant now) {
  context_.now = now;
  if (!peers_) return;
  const topology::Member* sender = context_.topology->Find(peer);
  const auto& envelope = frame.envelope;
  auto refusal = CheckEnvelope(envelope, context_.topology->cluster_id, context_.card);
  if (context_.departed.contains(peer)) return;
  if (refusal || sender == nullptr || envelope.from != sender->card.uuid) {
    effects_.log.push_back({LogLevel::kWarn,
                            "node",
                            refusal ? "peer frame dropped, it is not for this node"
                                    : "peer frame dropped, unknown sender",
                            {{"peer", context_.NameOf(peer)}, {"from", envelope.from.ToString()}}});
    return;
  }
  if (!incarnations_.Accept(peer, frame)) return;
  if (peers_->OnFrame(peer, envelope.from_incarnation, frame.heartbeat, now)) {
    leadership_.OnRestart(peer, now);
  }
  if (frame.heartbeat) {
    clocks_.OnHeartbeat(peer, envelope.from_incarnation, *frame.heartbeat);
    cut_links_.OnHeartbeat(peer, *frame.heartbeat);
    if (frame.heartbeat->watched) recent_.OnWatchedPeer();
  }
  peers_->OnTraffic(peer, frame, now);
  if (frame.reply_now) outbox_.AnswerSoon(peer);
  const uint64_t settled = frame.heartbeat ? frame.heartbeat->settled : 0;
  // The peer echoes a timestamp of this node, so a value in the future is invalid.
  const bool is_stamp =
      settled != 0 && settled <= static_cast<uint64_t>(now.time_since_epoch().count());
  const Instant as_of = is_stamp ? Instant(Duration(settled)) : Instant::min();
  for (const GroupMessage& message : frame.raft) {
    if (!replicas_->Step(peer, message, as_of, now)) lifecycle_.OnAbsent(peer, message);
  }
  membership_.OnMembership(peer, envelope, frame.membership);
  OnMembership(peer, envelope, frame.membership, now);
  for (Forward& forward : frame.forwards) requests_.OnForward(peer, std::move(forward), now);
  for (ForwardReply& reply : frame.replies) requests_.OnForwardReply(peer, std::move(reply), now);
  for (RollCall& message : frame.roll_calls) {
    message.for_scans ? local_scans_.OnMessage(peer, std::move(message))
                      : roll_calls_.OnMessage(peer, message);
  }
  cuts_.Renew(frame.cuts);
  for (const SnapshotAck& ack : frame.chunk_acks) snapshots_.OnAck(peer, ack, now);
  for (SnapshotChunk& chunk : frame.chunks) {
    if (replicas_->Holds(chunk.group, chunk.to) && !disk_.LacksSpaceFor(chunk)) {
      snapshots_.OnChunk(peer, std::move(chunk));
    } else {
      snapshots_.Refuse(peer, chunk);
    }
  }
  if (frame.heartbeat && peers_->IsTimeToBeat(now, /*awake=*/true)) Beat(now);
}

void Node::OnMembership(NodeId peer, const topology::Envelope& envelope,
                        const Membership& membership, Instant now) {
  lifecycle_.OnMembership(peer, membership, now);
  system_client_.OnMembership(peer, envelope, membership);
  lifecycle_.OnSteps(peer, envelope.epoch, membership, now);
}

void Node::Beat(Instant now) {
  leadership_.SetRoundTrips(peers_->RoundTrips());
  leadership_.HandOver(now);
  disk_.SpareFullDisks(now);
  heartbeats_.Send(now);
  lifecycle_.Inquire(now);
  membership_.SeekSilent(now);
  if (damage_.is_found() && context_.shard.is_first() && replicas_->CountLed() == 0) {
    damage_.Tend(ViewCluster(now));
  }
}

void Node::OnCall(CallId call, Operation operation, std::optional<Duration> budget, Instant now,
                  Duration waited) {
  context_.now = now;
  requests_.OnCall(call, std::move(operation), budget, now, waited);
}

void Node::OnWatch(WatchId id, const WatchRequest& request, Instant now) {
  context_.now = now;
  watches_.Open(id, request);
}

void Node::OnWatchSent(WatchId id, Instant now) {
  context_.now = now;
  watches_.OnSent(id);
}

void Node::OnWatchClosed(WatchId id, Instant now) {
  context_.now = now;
  watches_.Close(id);
}

void Node::OnNotSent(const std::vector<uint64_t>& forward_ids, Instant now) {
  context_.now = now;
  requests_.OnNotSent(forward_ids, now);
}

void Node::OnDurable(GroupId group, uint64_t number, Instant now) {
  context_.now = now;
  lifecycle_.OnDurable(group, number, now);
}

void Node::OnApplied(const partition::Applied& applied, Instant now) {
  context_.now = now;
  if (replicas_->Find(applied.partition) == nullptr) return;  // The replica was removed.
  replicas_->SetSize(applied.partition, {.keys = applied.keys, .bytes = applied.bytes});
  const bool has_caught_up = expiry_.OnApplied(applied);
  locks_.OnApplied(applied.partition, applied.transactions);
  for (const partition::CutState& cut : applied.cuts) cuts_.Keep(applied.partition, cut);
  writes_.OnApplied(applied);
  KVD_CHECK(!applied.outcomes.empty(), "a job applies at least one entry");
  const Index index = applied.outcomes.back().index;
  if (applied.history) replicas_->SetHistory(applied.partition, applied.history);
  polls_.OnApplied(applied);
  replicas_->OnApplied(applied.partition, {index, applied.time});
  gets_.OnApplied(applied.partition, index);
  transactions_.OnApplied(applied);
  if (has_caught_up) requests_.RouteWaiting(applied.partition, now);
}

void Node::OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value, Instant now) {
  context_.now = now;
  damage_.Note(value.status());
  if (Holds::IsOfHold(ticket)) return transactions_.holds().OnRead(ticket, std::move(value));
  gets_.OnRead(ticket, std::move(value));
}

void Node::OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read, Instant now) {
  context_.now = now;
  damage_.Note(read.status());
  if (LocalScans::IsOfRound(ticket)) return local_scans_.OnScanned(ticket, std::move(read));
  scan_executor_.OnScanned(ticket, std::move(read));
}

void Node::OnEventsRead(Ticket ticket, StatusOr<WatchPage> read, Instant now) {
  context_.now = now;
  damage_.Note(read.status());
  polls_.OnEventsRead(ticket, std::move(read));
}

void Node::OnFetched(PartitionId partition, ReplicaId follower,
                     std::vector<storage::LogEntry> entries, Instant now) {
  context_.now = now;
  if (LocalReplica* replica = replicas_->Change(partition)) {
    replica->raft().OnFetched(follower, std::move(entries));
  }
}

void Node::OnFlushed(const std::vector<partition::StateMachines::Truncation>& flushed,
                     Instant now) {
  context_.now = now;
  if (!replicas_) return;
  for (const auto& [partition, through] : flushed) {
    if (replicas_->Find(partition) == nullptr) continue;
    const Index truncate = replicas_->OnFlushed(partition, through, disk_.headroom().full);
    if (truncate > 0) effects_.truncations.push_back({GroupOf(partition), truncate});
  }
}

void Node::OnChunkRead(partition::StreamId stream, StatusOr<partition::Transfers::Chunk> chunk,
                       Instant now) {
  context_.now = now;
  if (!chunk.ok()) {
    effects_.log.push_back(
        {LogLevel::kError, "node", "snapshot not sent: " + Message(chunk.status()), {}});
  }
  damage_.Note(chunk.status());
  snapshots_.OnChunkRead(stream, std::move(chunk), now);
}

void Node::OnChunkWritten(partition::StreamId stream, NodeId peer, bool ok, Instant now) {
  context_.now = now;
  snapshots_.OnChunkWritten(stream, peer, ok);
}

void Node::OnInstalled(PartitionId partition, const raft::SnapshotPoint& snapshot,
                       StatusOr<uint64_t> keys, Instant now,
                       const partition::SharedTransactions& open,
                       partition::SharedHistory history) {
  context_.now = now;
  LocalReplica* replica = replicas_->Change(partition);
  if (replica == nullptr) return;
  if (!keys.ok()) return replica->raft().OnInstallFailed();
  replicas_->SetSize(partition, {.keys = *keys, .bytes = replica->size().bytes});
  expiry_.OnInstalled(partition);
  recent_.Forget(partition);
  locks_.OnReplaced(partition, open);
  replica->OnInstalled(snapshot);
  replicas_->SetHistory(partition, std::move(history));
  writes_.OnInstalled(partition, snapshot);
  effects_.log.push_back(
      {LogLevel::kDebug,
       "node",
       "a snapshot took the place of what was missed",
       {{"partition", partition.value}, {"index", snapshot.index}, {"keys", *keys}}});
}

void Node::OnSwept(PartitionId partition, StatusOr<partition::Swept> swept, Duration took,
                   Instant now) {
  context_.now = now;
  damage_.Note(swept.status());
  expiry_.OnSwept(partition, std::move(swept), took);
}

void Node::OnDropped(PartitionId partition, Instant now) {
  context_.now = now;
  lifecycle_.OnDropped(partition);
}

void Node::OnDisk(uint64_t used_bytes, const topology::Disk& disk, const Headroom& headroom,
                  Instant now) {
  context_.now = now;
  if (disk_.OnMeasured(used_bytes, disk, headroom) && peers_) leadership_.HandOver(now);
}

void Node::OnDamage(const Status& status, Instant now) {
  context_.now = now;
  damage_.Note(status);
}

StepResult Node::OnStep(const Step& step, Instant now) {
  context_.now = now;
  return lifecycle_.OnStep(step, now);
}

void Node::SendStep(NodeId leader, const Step& step, Instant now) {
  context_.now = now;
  lifecycle_.SendStep(leader, step, now);
}

void Node::StartDraining(Instant now) {
  context_.now = now;
  leadership_.StartDraining();
  if (peers_) Beat(now);
}

void Node::GiveUp(Instant now) {
  context_.now = now;
  local_scans_.GiveUp();
  SettleScans();
  requests_.GiveUp();
}

void Node::Settle() {
  const auto frame_to = [this](NodeId peer) -> Frame& { return outbox_.FrameTo(peer); };
  if (!replicas_) return;
  do {
    gets_.ConfirmReads();
    SettleReplicas();
    if (roll_calls_.HasWork() && !replicas_->HasEffects()) SettleRollCalls();
    if (local_scans_.HasWork() && !replicas_->HasEffects()) local_scans_.Settle();
    for (auto& [partition, follower, sent] : snapshots_.Collect(effects_, frame_to)) {
      LocalReplica* replica = replicas_->Change(partition);
      if (replica != nullptr) replica->OnSnapshotSent(follower, std::move(sent));
    }
    SettleSystemGroup();
    if (claims_.HasWork()) claims_.Settle();
    if (transactions_.HasWork()) transactions_.Settle();
    SettleScans();
    SettleWatches();
  } while (replicas_->HasEffects() || gets_.MayConfirm() || !scans_.empty() || polls_.HasWork() ||
           answers_.has_poll_results() || transactions_.HasWork() || roll_calls_.HasWork() ||
           local_scans_.HasWork() || claims_.HasWork());
}

void Node::SettleReplicas() {
  const Replicas::Happened happened =
      replicas_->Collect(effects_, [this](NodeId peer) -> Frame& { return outbox_.FrameTo(peer); });
  for (const raft::ConfirmedRead& read : happened.reads) {
    if (ScanExecutor::IsOfScan(read.id)) {
      scan_executor_.OnConfirmed(read);
    } else if (PollExecutor::IsOfPoll(read.id)) {
      polls_.OnConfirmed(read);
    } else {
      gets_.OnConfirmed(read);
    }
  }
  for (const raft::ReadId read : happened.lost_reads) gets_.OnReadLost(read);
  for (const PartitionId partition : happened.leader_changed) {
    // Remember the leader: if this node loses contact, other nodes can still relay to it.
    const raft::Replica& replica = *replicas_->Find(partition);
    const auto leader = replica.leader();
    if (leader && leader->node != context_.self) {
      routes_.Learn(partition,
                    {.term = replica.term(), .node = leader->node, .replica = leader->id});
    }
    if (partition == topology::kSystemPartition) system_client_.OnLeaderChanged();
    polls_.OnLeaderChanged(partition);
    if (replica.role() != raft::Role::kLeader) OnOwnershipLost(partition);
    requests_.RouteWaiting(partition, context_.now);
  }
  for (const auto& [partition, follower] : happened.snapshots_wanted) {
    snapshots_.Want(partition, replicas_->Find(partition)->self().id, follower, context_.now);
  }
  if (!happened.leader_changed.empty()) disk_.SpareFullDisks(context_.now);
}

void Node::SettleRollCalls() {
  for (const RollCalls::Verdict& verdict : roll_calls_.Settle()) {
    Request* request = table_.Find(verdict.read);
    if (request == nullptr) continue;
    request->is_scan_part() ? scan_executor_.OnRollCall(verdict, *request)
                            : gets_.OnRollCall(verdict, *request);
  }
}

void Node::OnOwnershipLost(PartitionId partition) {
  transactions_.OnOwnershipLost(partition);
  gets_.OnOwnershipLost(partition);
}

void Node::SettleScans() {
  if (!scans_.empty()) {
    ScanInbox inbox = std::exchange(scans_, {});
    for (ScanResult& result : inbox.results) scan_gatherer_.OnResult(std::move(result));
    for (const Ticket scan : inbox.scans) scan_gatherer_.OnScan(scan);
  }
  scan_executor_.ReadReady();
}

void Node::SettleWatches() {
  polls_.Settle();
  if (answers_.has_poll_results()) {
    for (PollResult& result : answers_.TakePollResults()) watches_.OnResult(std::move(result));
  }
  watches_.Settle();
}

void Node::SettleSystemGroup() {
  if (system_.NextWakeAt() <= context_.now) system_.Advance(peers_->Unreachable(), context_.now);
  if (!system_.HasEffects()) return;
  SystemGroup::Effects wanted = system_.TakeEffects();
  std::ranges::move(wanted.log, std::back_inserter(effects_.log));
  if (wanted.read) requests_.AskSystemGroup(*wanted.read, Get{.key = std::string(kTopologyKey)});
  if (wanted.write) {
    requests_.AskSystemGroup(wanted.write->number,
                             Command{.mutation = KeyWrite{.key = std::string(kTopologyKey),
                                                          .value = std::move(wanted.write->record),
                                                          .if_version = wanted.write->if_version,
                                                          .is_plain = true}});
  }
  if (wanted.decided) membership_.Supersede(*wanted.decided);
  if (wanted.poll) system_client_.Poll(*wanted.poll);
  for (const auto& [leader, step] : wanted.steps) lifecycle_.SendStep(leader, step, context_.now);
  for (auto& [node, refusal] : wanted.join_answers) {
    system_client_.SendJoinAnswer({node, std::move(refusal)});
  }
  for (auto& [ticket, result] : wanted.told) {
    if (result) {
      requests_.Finish(ticket, *std::move(result));
    } else {
      requests_.RouteElsewhere(ticket, context_.now);
    }
  }
}

std::vector<Node::Options> Divide(Node::Options options, uint32_t count) {
  KVD_CHECK_OP(>, count, 0U);
  auto recovered = std::exchange(options.recovered, {});
  const auto tombstones = std::exchange(options.tombstones, {});
  std::vector<Node::Options> divided(count, options);
  for (uint32_t index = 0; index < count; ++index) divided[index].shard = {index, count};
  for (RecoveredReplica& one : recovered) {
    divided[ShardOf(one.partition, count)].recovered.push_back(std::move(one));
  }
  for (const auto& [partition, removed] : tombstones) {
    divided[ShardOf(partition, count)].tombstones.emplace(partition, removed);
  }
  return divided;
}

}  // namespace kvd::node
