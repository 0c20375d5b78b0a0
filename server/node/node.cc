#include "server/node/node.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "common/check.h"
#include "server/node/node_parts.h"
#include "server/node/quarantine.h"

namespace kvd::node {
namespace {

template <typename Job>
void PutBack(std::vector<Job>& unanswered, std::vector<Job>& later) {
  if (unanswered.empty()) return;
  std::ranges::move(later, std::back_inserter(unanswered));
  later.swap(unanswered);
}

// Returns whether any read was answered. They leave `jobs` meanwhile, because answers may add more.
bool OfferReads(DiskJobs& jobs, const std::function<void(Node::Reads&)>& answer) {
  if (jobs.reads.empty() && jobs.part_reads.empty()) return false;
  Node::Reads reads{std::exchange(jobs.reads, {}), std::exchange(jobs.part_reads, {})};
  const size_t offered = reads.values.size() + reads.parts.size();
  answer(reads);
  const bool has_answered = reads.values.size() + reads.parts.size() < offered;
  PutBack(reads.values, jobs.reads);
  PutBack(reads.parts, jobs.part_reads);
  return has_answered;
}

uint64_t DisplacedSnapshotsOf(const KeptCuts& cuts) {
  Counts counts;
  cuts.AddTo(counts);
  return counts.range_snapshots_displaced;
}

}  // namespace

Node::Node(Options options, Instant now)
    : parts_(std::make_unique<NodeParts>(std::move(options), now)) {}

Node::~Node() = default;

NodeParts& Node::At(Instant now) {
  if (now >= parts_->context.now + Context::kPause) parts_->context.woke_at = now;
  parts_->context.now = now;
  return *parts_;
}

void Node::Advance(Instant now) {
  NodeParts& parts = At(now);
  if (parts.context.shard.is_first()) parts.founding.Advance(now);
  parts.membership.TakeFoundingEffects();
  parts.requests.Advance(now);
  if (!parts.peers) return;
  Peers::Changes changes = parts.peers->Advance(now);
  for (LogLine& line : changes.log) parts.outbox.LogOnce(std::move(line));
  for (const heartbeat::HealthChange& change : changes.health) parts.OnHealth(change, now);
  parts.replicas->Advance(now);
  parts.turns.Advance();
  parts.expiry.Advance();
  parts.watches.Advance();
  parts.transactions.Advance();
  if (!parts.verifier.is_idle()) parts.verifier.Advance();
  parts.cuts.Advance(parts.disk.headroom().full);
  if (!parts.context.departed.empty()) parts.membership.ForgetDeparted(now);
  parts.requests.Retry(now);
  if (parts.peers->IsTimeToBeat(now)) parts.Beat(now);
  parts.heartbeats.SendUrgent(now);
}

void Node::OnWallClock(UnixMillis wall, Instant now) {
  NodeParts& parts = At(now);
  parts.clocks.OnWallClock(wall);
  if (parts.replicas) parts.replicas->OnWallClock(wall);
}

Instant Node::NextWakeAt() const {
  const NodeParts& parts = *parts_;
  Instant wake = std::min(
      {parts.requests.NextWakeAt(), parts.gets.NextWakeAt(), parts.roll_calls.NextWakeAt()});
  if (parts.context.shard.is_first()) wake = std::min(wake, parts.founding.NextWakeAt());
  if (!parts.peers) return wake;
  if (!parts.backlog.empty()) wake = std::min(wake, parts.peers->beat_at());
  return std::min({wake, parts.peers->NextWakeAt(), parts.replicas->NextWakeAt(),
                   parts.turns.NextWakeAt(), parts.system.NextWakeAt(), parts.expiry.NextWakeAt(),
                   parts.watches.NextWakeAt(), parts.transactions.NextWakeAt(),
                   parts.cuts.NextWakeAt(), parts.scans.rounds.NextWakeAt(),
                   parts.lookups.NextWakeAt(), parts.verifier.NextWakeAt()});
}

Effects Node::TakeEffects(const std::function<void(Reads&)>& answer_at_once) {
  NodeParts& parts = *parts_;
  const auto settle = [&] {
    do {
      parts.Settle();
    } while (parts.damage.is_outvoted() &&
             FailQuarantinedReads(*this, parts.effects, parts.context.now));
  };
  settle();
  if (answer_at_once && OfferReads(parts.effects, answer_at_once)) settle();
  if (parts.watches.recent.is_recording()) {
    for (partition::ApplyJob& job : parts.effects.applies) job.is_watched = true;
  }
  parts.incidents.SetDisplacedSnapshots(
      DisplacedSnapshotsOf(parts.cuts) + parts.context.other_shards.displaced_snapshots,
      parts.context.now);
  parts.backlog.Add(parts.effects);
  parts.outbox.Send();
  for (const auto& [peer, frame] : parts.effects.frames)
    parts.peers->OnTraffic(peer, frame, parts.context.now);
  // This runs for every batch of events, and does half the work of std::exchange(parts.effects,
  // {}).
  Effects taken = std::move(parts.effects);
  std::destroy_at(&parts.effects);
  std::uninitialized_default_construct_n(&parts.effects, 1);
  return taken;
}

void Node::OnHello(topology::HelloId id, const topology::HelloRequest& request, Instant now) {
  NodeParts& parts = At(now);
  parts.NoteDuplicateName(request);
  parts.founding.OnHello(id, request);
  parts.membership.TakeFoundingEffects();
}

void Node::OnHelloAnswer(const std::string& name, const topology::HelloResponse& response,
                         Instant now) {
  NodeParts& parts = At(now);
  const auto* member =
      response.is_large && parts.peers ? topology()->Find(response.from.uuid) : nullptr;
  if (member != nullptr && parts.peers->IsReachable(member->id)) {
    return parts.peers->OnLargeAnswer(member->id, now);
  }
  parts.founding.OnHelloAnswer(name, response);
  parts.membership.TakeFoundingEffects();
}

void Node::CheckPaths(Instant now) {
  At(now).membership.CheckPaths(now);
}

void Node::OnBound(Instant now) {
  NodeParts& parts = At(now);
  parts.founding.OnBound();
  parts.membership.TakeFoundingEffects();
}

void Node::OnTopologyStored(Instant now) {
  NodeParts& parts = At(now);
  parts.founding.OnStored();
  parts.OnTopology(now);
  parts.membership.TakeFoundingEffects();
}

void Node::OnShardMessage(ShardMessage message, Instant now) {
  At(now).OnShardMessage(std::move(message));
}

void Node::SetUsageOfOtherShards(const ShardUsage& others) {
  parts_->context.other_shards = others;
  parts_->watches.recent.SetRecordedByOtherShards(others.recorded_event_bytes);
}

ShardUsage Node::usage() const {
  return {.request_bytes = parts_->table.bytes(),
          .recorded_event_bytes = parts_->watches.recent.recorded_bytes(),
          .unapplied_bytes = parts_->backlog.unapplied_bytes(),
          .retained_log_bytes = parts_->retention.retained_bytes(),
          .catch_up_bytes = parts_->log_sender.fullest_window_bytes(),
          .scan_bytes = parts_->scans.gatherer.accepted().bytes,
          .scan_entries = parts_->scans.gatherer.accepted().entries,
          .displaced_snapshots = DisplacedSnapshotsOf(parts_->cuts)};
}

void Node::OnIncarnationsStored(Instant now) {
  NodeParts& parts = At(now);
  parts.incarnations.OnStored();
  parts.HearAgain(now);
}

void Node::OnOutvotedStored(Instant now) {
  At(now).damage.OnMarksStored();
}

void Node::OnLinkUp(NodeId peer, Instant now) {
  NodeParts& parts = At(now);
  if (!parts.peers) return;
  parts.peers->OnLinkUp(peer);
  parts.routes.OnLinkUp(peer);
  parts.heartbeats.SendTo(peer, now);
  parts.leadership.OnLinkUp(now);
  parts.snapshots.OnLinkUp(peer);
}

void Node::OnLinkDown(NodeId peer, Instant now) {
  NodeParts& parts = At(now);
  if (!parts.peers) return;
  parts.peers->OnLinkDown(peer, now);
  if (parts.peers->HeardAgo(peer, now)) parts.incidents.OnLost(peer, /*is_closed=*/true, now);
  parts.outbox.Drop(peer);
  parts.incarnations.OnLinkDown(peer);
  parts.replicas->OnLinkDown(peer);
  parts.snapshots.OnLinkDown(peer);
  parts.requests.OnPeerLost(peer, now);
}

void Node::OnRefused(NodeId peer, Instant now) {
  NodeParts& parts = At(now);
  if (parts.peers) parts.peers->OnRefused(peer, now);
}

void Node::OnFrame(NodeId peer, Frame frame, Instant now) {
  At(now).OnFrame(peer, std::move(frame), now);
}

void Node::OnCall(CallId call, Operation operation, std::optional<Duration> budget, Instant now,
                  Duration waited) {
  At(now).requests.OnCall(call, std::move(operation), budget, now, waited);
}

void Node::OnWatch(WatchId id, const WatchRequest& request, Instant now) {
  At(now).watches.clients.Open(id, request);
}

void Node::OnWatchSent(WatchId id, Instant now) {
  At(now).watches.clients.OnSent(id);
}

void Node::OnWatchClosed(WatchId id, Instant now) {
  At(now).watches.clients.Close(id);
}

void Node::OnNotSent(const std::vector<uint64_t>& forward_ids, Instant now) {
  At(now).requests.OnNotSent(forward_ids, now);
}

void Node::Announce(PartitionId partition) {
  if (parts_->replicas) parts_->replicas->Announce(partition);
}

void Node::OnDurable(GroupId group, uint64_t number, Instant now) {
  NodeParts& parts = At(now);
  if (const LocalReplica* replica = parts.replicas->Get(PartitionOf(group))) {
    if (const auto since = replica->OldestWrite()) parts.slowness.OnLogWrite(now - *since);
  }
  parts.lifecycle.OnDurable(group, number, now);
}

void Node::OnApplied(const partition::Applied& applied, Instant now) {
  NodeParts& parts = At(now);
  KVD_CHECK(!applied.damage.ok() || !applied.outcomes.empty(), "a job applies at least one entry");
  const Index index = applied.damage.ok() ? applied.outcomes.back().index : ~Index{0};
  parts.backlog.OnApplied(applied.partition, index);
  if (parts.replicas->Find(applied.partition) == nullptr) return;  // The replica was removed.
  if (!applied.damage.ok()) {
    parts.damage.Note(applied.partition, applied.damage, Soundness::kHalted);
    return parts.requests.OnReplicaRemoved(applied.partition);
  }
  parts.replicas->SetSize(applied.partition, {.keys = applied.keys, .bytes = applied.bytes});
  const bool has_caught_up = parts.expiry.OnApplied(applied);
  parts.locks.OnApplied(applied.partition, applied.transactions);
  for (const partition::CutState& cut : applied.cuts) parts.cuts.KeepOfCut(applied.partition, cut);
  for (const auto& state : applied.snapshots) parts.cuts.KeepIfWanted(applied.partition, state);
  for (const auto& check : applied.checks) parts.checks.OnApplied(applied.partition, check);
  parts.writes.OnApplied(applied);
  if (applied.history) parts.replicas->SetHistory(applied.partition, applied.history);
  parts.watches.polls.OnApplied(applied);
  if (parts.damage.is_outvoted() && !parts.replicas->Get(applied.partition)->MayServe()) {
    // A poll could read these events from memory, and a cut could outlast the mark.
    parts.watches.recent.Forget(applied.partition);
    parts.cuts.Forget(applied.partition);
  }
  parts.replicas->OnApplied(applied.partition, {index, applied.time}, now);
  parts.gets.OnApplied(applied.partition, index);
  parts.transactions.OnApplied(applied);
  if (has_caught_up) parts.requests.RouteWaiting(applied.partition, now);
}

void Node::OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value, Instant now) {
  NodeParts& parts = At(now);
  parts.backlog.OnDone(DiskBacklog::Kind::kRead, ticket.value);
  if (Holds::IsOfHold(ticket)) return parts.transactions.holds().OnRead(ticket, std::move(value));
  if (ShardLookups::IsOfLookup(ticket.value)) return parts.lookups.OnRead(ticket, std::move(value));
  parts.gets.OnRead(ticket, std::move(value));
}

void Node::OnPartsRead(Ticket ticket, StatusOr<FoundParts> parts, Instant now) {
  At(now).backlog.OnDone(DiskBacklog::Kind::kRead, ticket.value);
  if (parts_->writes.OnProbed(ticket, parts.status())) return;
  parts_->gets.OnPartsRead(ticket, std::move(parts));
}

void Node::OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read, Instant now) {
  NodeParts& parts = At(now);
  parts.backlog.OnDone(DiskBacklog::Kind::kRead, ticket.value);
  parts.damage.Note(read.status());
  RangeHolds& holds = parts.transactions.range_holds();
  if (holds.IsReading(ticket)) return holds.OnScanned(ticket, std::move(read));
  KeptReads& kept_reads = parts.transactions.kept_reads();
  if (kept_reads.IsReading(ticket)) return kept_reads.OnScanned(ticket, std::move(read));
  parts.scans.OnScanned(ticket, std::move(read));
}

void Node::OnEventsRead(Ticket ticket, StatusOr<WatchPage> read, Instant now) {
  NodeParts& parts = At(now);
  parts.backlog.OnDone(DiskBacklog::Kind::kRead, ticket.value);
  parts.damage.Note(read.status());
  parts.watches.polls.OnEventsRead(ticket, std::move(read));
}

void Node::OnFetched(PartitionId partition, ReplicaId follower,
                     StatusOr<std::vector<storage::LogEntry>> entries, Instant now) {
  NodeParts& parts = At(now);
  parts.damage.Note(entries.status());
  if (entries.status().code() == StatusCode::kDataLoss) parts.retention.OnDamagedLog(partition);
  parts.log_sender.OnFetched(partition, follower, std::move(entries));
}

void Node::OnFlushed(const Flushed& flushed, Instant now) {
  if (At(now).replicas) parts_->retention.OnFlushed(flushed);
}

void Node::OnChunkRead(partition::StreamId stream, StatusOr<partition::Transfers::Chunk> chunk,
                       Instant now) {
  NodeParts& parts = At(now);
  parts.backlog.OnDone(DiskBacklog::Kind::kChunkRead, stream.value);
  if (!chunk.ok() && chunk.status().code() != StatusCode::kDataLoss) {
    parts.effects.log.push_back(
        {LogLevel::kError, "node", "snapshot not sent: " + Message(chunk.status()), {}});
  }
  if (const auto partition = parts.snapshots.PartitionOf(stream)) {
    parts.damage.Note(*partition, chunk.status());
  }
  parts.snapshots.OnChunkRead(stream, std::move(chunk));
}

void Node::OnChunkWritten(const ChunkWritten& written, Instant now) {
  At(now).backlog.OnDone(DiskBacklog::Kind::kChunkWrite, written.stream.value);
  parts_->snapshot_receiver.OnWritten(written);
}

void Node::OnInstalled(PartitionId partition, const raft::SnapshotPoint& snapshot,
                       StatusOr<uint64_t> keys, Instant now,
                       const partition::SharedTransactions& open,
                       partition::SharedHistory history) {
  NodeParts& parts = At(now);
  LocalReplica* replica = parts.replicas->Change(partition);
  if (replica == nullptr) return;
  parts.damage.Note(partition, keys.status());
  if (!keys.ok()) return replica->raft().OnInstallFailed();
  parts.replicas->SetSize(partition, {.keys = *keys, .bytes = replica->size().bytes});
  parts.expiry.OnInstalled(partition);
  parts.watches.recent.Forget(partition);
  parts.locks.OnReplaced(partition, open);
  replica->OnInstalled(snapshot);
  parts.damage.OnInstalled(partition);
  parts.replicas->SetHistory(partition, std::move(history));
  parts.writes.OnInstalled(partition, snapshot);
  parts.effects.log.push_back(
      {LogLevel::kDebug,
       "node",
       "a snapshot took the place of what was missed",
       {{"partition", partition.value}, {"index", snapshot.index}, {"keys", *keys}}});
}

void Node::OnSwept(PartitionId partition, StatusOr<partition::Swept> swept, Duration took,
                   Instant now) {
  NodeParts& parts = At(now);
  parts.damage.Note(partition, swept.status());
  parts.expiry.OnSwept(partition, std::move(swept), took);
}

void Node::OnDropped(PartitionId partition, Instant now) {
  At(now).lifecycle.OnDropped(partition);
}

void Node::OnDisk(uint64_t used_bytes, const topology::Disk& disk, const Headroom& headroom,
                  Instant now) {
  NodeParts& parts = At(now);
  if (headroom.lacks_inodes) parts.incidents.Note({.kind = Incident::Kind::kNoInodes}, now);
  parts.retention.SetBudget(headroom.log_budget);
  parts.expiry.SetLacksSpace(headroom.full || parts.disk.has_full_peer());
  if (parts.disk.OnMeasured(used_bytes, disk, headroom) && parts.peers)
    parts.leadership.HandOver(now);
}

void Node::OnDamage(const Status& status, Instant now) {
  if (topology() != nullptr) At(now).damage.Note(status);
}

void Node::OnConnectionLimit(Instant now) {
  At(now).incidents.Note({.kind = Incident::Kind::kConnectionLimit}, now);
}

void Node::OnChecked(const CheckResult& result, Instant now) {
  At(now).checks.OnChecked(result);
}

void Node::ForgetEarlierDamage() {
  parts_->damage.SetRemembered(false);
}

bool Node::IsDamaged() const {
  return parts_->damage.is_found();
}

void Node::SetRestartObstacle(std::string why) {
  parts_->renewal.SetRestartObstacle(std::move(why));
}

StepResult Node::OnStep(const Step& step, Instant now) {
  return At(now).lifecycle.OnStep(step, now);
}

void Node::SendStep(NodeId leader, const Step& step, Instant now) {
  At(now).lifecycle.SendStep(leader, step, now);
}

void Node::StartDraining(Instant now) {
  NodeParts& parts = At(now);
  parts.leadership.StartDraining();
  if (parts.peers) parts.Beat(now);
}

void Node::GiveUp(Instant now) {
  NodeParts& parts = At(now);
  parts.scans.GiveUp();
  parts.subrequests.Settle();  // Their requests must be in the table to be refused.
  parts.requests.GiveUp();
}

void Node::SetConfigured(const Configured& configured) {
  parts_->heartbeats.SetConfigured(configured);
}

void Node::SetSentinel(const SentinelReport& sentinel, Instant now) {
  parts_->heartbeats.SetSentinel(sentinel, now);
}

void Node::SetLimits(const RequestLimits& limits) {
  parts_->admission.SetLimits(limits);
  parts_->cuts.SetLimits(limits);
}

void Node::StopAccepting() {
  parts_->admission.Close();
}

bool Node::IsIdle() const {
  return parts_->table.IsIdle();
}

bool Node::HasHandedOver() const {
  return parts_->leadership.HasHandedOver();
}

const Shard& Node::shard() const {
  return parts_->context.shard;
}

const topology::Topology* Node::topology() const {
  return parts_->context.topology;
}

std::optional<UnixMillis> Node::ClusterTime() const {
  return topology() != nullptr ? parts_->clocks.Median() : std::nullopt;
}

const Replicas* Node::replicas() const {
  return parts_->replicas ? &*parts_->replicas : nullptr;
}

uint64_t Node::HeardLogOf(const Uuid& member) const {
  return parts_->incarnations.HeardLogOf(member);
}

}  // namespace kvd::node
