#include "server/node/heartbeats.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>
#include "common/release.h"

namespace kvd::node {
namespace {

// Frames can be lost. So every heartbeat announces the owned partitions for kAnnounceChangeFor
// after a change, and one does every kAnnounceEvery.
constexpr Duration kAnnounceChangeFor = std::chrono::milliseconds(300);
constexpr Duration kAnnounceEvery = std::chrono::seconds(1);

// The fields that peers act on. A change in them is sent even during a heartbeat pause.
auto NewsIn(const Heartbeat& heartbeat) {
  return std::tuple(
      heartbeat.draining, heartbeat.unfit, heartbeat.weakened, heartbeat.takes_up_to.has_value(),
      heartbeat.load.disk_stalled, heartbeat.load.disk_full, heartbeat.load.damaged,
      IsCaughtUp(heartbeat.load.lag), heartbeat.watched, heartbeat.load.locks.is_used,
      heartbeat.load.locks.oldest >= std::chrono::seconds(1), heartbeat.load.configured,
      heartbeat.load.damage, heartbeat.load.sentinel, heartbeat.load.standby_revision,
      heartbeat.data_delay / std::chrono::milliseconds(500), heartbeat.load.slowness);
}

Configured AsReported(Configured configured, const Context& context) {
  const uint32_t level = context.card.feature_level;
  if (level < kFeatureLevel) configured.held_feature_level = level;
  // The gateway enforces a policy before it is on disk, but a restart would forget it.
  if (const topology::Topology* stored = context.topology) {
    configured.access_revision = std::min(configured.access_revision, stored->access.revision);
  }
  return configured;
}

}  // namespace

void Heartbeats::Send(Instant now) {
  SendDue(/*is_beat=*/true, now);
}

void Heartbeats::SendUrgent(Instant now) {
  if (peers_->pacer().NextUrgentAt() <= now) SendDue(/*is_beat=*/false, now);
}

void Heartbeats::SendDue(bool is_beat, Instant now) {
  Refresh(now);
  std::optional<Instant> led_since;
  for (const auto& [peer, grant, is_sparse] : peers_->pacer().TakeDue(is_beat, now)) {
    Frame& frame = outbox_.FrameTo(peer);
    frame.heartbeat = Make(peer, now);
    AnnounceOwned(peer, now, *frame.heartbeat);
    frame.heartbeat->grant = grant;
    frame.heartbeat->missed = peers_->pacer().missed();
    const bool has_lines = replicas_->led().Beat(peer, frame, now, /*of_all=*/is_sparse);
    if (has_lines && !led_since) {
      led_since = replicas_->led().LedSince([this](NodeId id) { return peers_->SeenBy(id); }, now);
    }
    peers_->Stamp(peer, has_lines ? *led_since : Instant::min(), now, *frame.heartbeat);
  }
}

void Heartbeats::SendTo(NodeId peer, Instant now) {
  peers_->pacer().OnLinkChanged(peer, now);
  Refresh(now);
  Frame& frame = outbox_.FrameTo(peer);
  frame.heartbeat = Make(peer, now);
  announced_at_.erase(peer);
  AnnounceOwned(peer, now, *frame.heartbeat);
  replicas_->led().Beat(peer, frame, now);
}

void Heartbeats::AnnounceOwned(NodeId peer, Instant now, Heartbeat& heartbeat) {
  Instant& announced_at = announced_at_.try_emplace(peer, Instant::min()).first->second;
  const bool is_new = announced_at < led_changed_at_ + kAnnounceChangeFor;
  if (!is_new && now < announced_at + kAnnounceEvery) return;
  announced_at = now;
  heartbeat.owned = replicas_->led().OwnedWithout(peer);
}

void Heartbeats::Refresh(Instant now) {
  const auto told = NewsIn(common_);
  common_ = {.shard = context_.shard,
             .heard_ago = std::nullopt,
             .load = LoadAt(now),
             .draining = leadership_.is_draining(),
             .unfit = !leadership_.IsFit(now),
             .takes_up_to = disk_.headroom().takes_up_to,
             .weakened = replicas_->led().FindWeakened(),
             .hears = peers_->Heard(now),
             .watched = recent_.is_polled(),
             .disk_delay = replicas_->disk_delay().Here(now),
             .data_delay = stalls_.DataDelay(now)};
  // A new topology may take replicas from a peer, which then needs to hear of their owners.
  const uint64_t changes = replicas_->led().changes() + context_.topology->epoch.value;
  if (std::exchange(led_changes_, changes) != changes) {
    led_changed_at_ = now;
    std::erase_if(announced_at_,
                  [this](const auto& each) { return !peers_->IsReachable(each.first); });
  }
  clocks_.AddTo(common_);
  catch_up_.Record(common_.load.lag.bytes, now);
  if (!peers_->pacer().is_enabled()) return;
  // A reachable member that seems silent has only paused its heartbeats. It reports its own clock.
  std::erase_if(common_.silent_clocks,
                [this](const auto& clock) { return peers_->IsReachable(clock.first); });
  if (NewsIn(common_) != told || led_changed_at_ == now) peers_->pacer().TellAll();
}

Heartbeat Heartbeats::Make(NodeId peer, Instant now) {
  Heartbeat heartbeat = common_;
  heartbeat.heard_ago = peers_->HeardAgo(peer, now);
  heartbeat.lag = replicas_->led().LagOf(peer);
  heartbeat.speed = slowness_.ReportFor(peer);
  heartbeat.speed->is_only_slow = leadership_.IsOnlySlow(now);
  return heartbeat;
}

Load Heartbeats::LoadAt(Instant now) const {
  const topology::Disk& disk = disk_.disk();
  const topology::Topology* stored = context_.topology;
  const std::string_view stall_cause = stalls_.ReportedCause(now);
  return {
      .keys = replicas_ ? replicas_->CountKeys() : 0,
      .disk_bytes = disk_.used_bytes(),
      .lag = peers_ && context_.shard.is_first() ? peers_->OwnLag() : raft::Lag{},
      .disk_stalled = !stall_cause.empty(),
      .uptime = now - started_at_,
      .version = ReleaseVersion(),
      .disk_free_bytes = disk.capacity_bytes - disk.used_bytes,
      .disk_capacity_bytes = disk.capacity_bytes,
      .disk_full = disk_.headroom().full,
      .largest = replicas_ ? replicas_->FindLargest() : PartitionKeys{},
      .damaged = damage_.is_found(),
      .wall_clock_ahead = clocks_.WallClockLead(),
      .locks = locks_.Load(),
      .configured = AsReported(configured_, context_),
      .damage = damage_.Report(),
      .catch_up_bytes_per_second = catch_up_.BytesPerSecond(),
      .sentinel = now < sentinel_ends_at_ ? sentinel_ : SentinelReport{.epoch = sentinel_.epoch},
      .standby_revision = stored != nullptr ? stored->standbys.revision : 0,
      .stall_cause = std::string(stall_cause),
      .incidents = context_.shard.is_first() ? incidents_.Report(now) : std::vector<Incident>{},
      .slowness = slowness_.verdict()};
}

// Uses the count that this shard last sent to its peers, not a fresh one, so that all nodes show
// the same total. Only shard 0 adds the peers' counts, because the shards' results are summed.
Weakened Heartbeats::FindWeakened() const {
  Weakened weakened = peers_->ids().empty() ? replicas_->led().FindWeakened() : common_.weakened;
  if (context_.shard.is_first()) weakened += peers_->SumOfWeakened();
  return weakened;
}

}  // namespace kvd::node
