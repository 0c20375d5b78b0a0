#include "server/node/heartbeats.h"

namespace kvd::node {

void Heartbeats::Send(Instant now) {
  const Load load = LoadAt(now);
  weakened_ = replicas_->led().FindWeakened();
  std::optional<Instant> led_since;
  for (const NodeId peer : peers_->ids()) {
    Frame& frame = outbox_.FrameTo(peer);
    frame.heartbeat = Make(peer, load, now);
    const bool has_lines = replicas_->led().Beat(peer, frame);
    if (has_lines && !led_since) {
      led_since = replicas_->led().LedSince([this](NodeId id) { return peers_->SeenBy(id); }, now);
    }
    peers_->Stamp(peer, has_lines ? *led_since : Instant::min(), now, *frame.heartbeat);
  }
}

void Heartbeats::SendTo(NodeId peer, Instant now) {
  weakened_ = replicas_->led().FindWeakened();
  Frame& frame = outbox_.FrameTo(peer);
  frame.heartbeat = Make(peer, LoadAt(now), now);
  replicas_->led().Beat(peer, frame);
}

Heartbeat Heartbeats::Make(NodeId peer, const Load& load, Instant now) const {
  Heartbeat heartbeat{.shard = context_.shard,
                      .heard_ago = peers_->HeardAgo(peer, now),
                      .load = load,
                      .behind = replicas_->led().BehindOf(peer)};
  heartbeat.weakened = weakened_;
  heartbeat.draining = leadership_.is_draining();
  heartbeat.unfit = !leadership_.IsFit(now);
  heartbeat.takes_up_to = disk_.room().takes_up_to;
  heartbeat.hears = peers_->Heard(now);
  clocks_.AddTo(heartbeat);
  return heartbeat;
}

Load Heartbeats::LoadAt(Instant now) const {
  const topology::Disk& disk = disk_.disk();
  return {.keys = replicas_ ? replicas_->CountKeys() : 0,
          .disk_bytes = disk_.used_bytes(),
          .behind = peers_ && context_.shard.is_first() ? peers_->Behind() : 0,
          .disk_stalled = leadership_.IsDiskStalled(now),
          .uptime = now - started_at_,
          .version = KVD_VERSION,
          .disk_free_bytes = disk.capacity_bytes - disk.used_bytes,
          .disk_capacity_bytes = disk.capacity_bytes,
          .disk_full = disk_.room().full,
          .largest = replicas_ ? replicas_->FindLargest() : PartitionKeys{}};
}

// The groups that this shard leads are counted as the peers were told: so all nodes say the same.
// The first shard hears of the groups of all peers.
Weakened Heartbeats::FindWeakened() const {
  Weakened weakened = peers_->ids().empty() ? replicas_->led().FindWeakened() : weakened_;
  if (!context_.shard.is_first()) return weakened;
  const Weakened elsewhere = peers_->SumOfWeakened();
  weakened.partitions += elsewhere.partitions;
  weakened.system_group = weakened.system_group || elsewhere.system_group;
  return weakened;
}

}  // namespace kvd::node
