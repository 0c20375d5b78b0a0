// Builds this node's heartbeats: its load, clock, fitness to lead and disk space, the peers that it
// reaches, its under-replicated groups, and the partitions that it owns. The same frame carries the
// Raft beats of the groups that this node leads.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/progress_meter.h"
#include "server/node/incidents.h"
#include "server/node/locks/lock_table.h"
#include "server/node/peers/clocks.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/leadership.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/slowness_detector.h"
#include "server/node/replicas/stall_detector.h"
#include "server/node/watch/recent_events.h"

namespace kvd::node {

class Heartbeats {
 public:
  Heartbeats(const Context& context, PeerOutbox& outbox, std::optional<Peers>& peers,
             std::optional<Replicas>& replicas, const DiskSpace& disk, const Damage& damage,
             const StallDetector& stalls, const Leadership& leadership, const Clocks& clocks,
             const RecentEvents& recent, const LockTable& locks, const Incidents& incidents,
             SlownessDetector& slowness)
      : context_(context),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        disk_(disk),
        damage_(damage),
        stalls_(stalls),
        leadership_(leadership),
        clocks_(clocks),
        recent_(recent),
        locks_(locks),
        incidents_(incidents),
        slowness_(slowness) {}

  // Sends the periodic heartbeats, except to peers that granted a pause. REQUIRES: founded.
  void Send(Instant now);

  // Sends the heartbeats that cannot wait for the next interval. REQUIRES: founded.
  void SendUrgent(Instant now);

  // Sends a heartbeat over a new link, so that `peer` knows at once that the link works.
  void SendTo(NodeId peer, Instant now);

  void SetConfigured(const Configured& configured) { configured_ = configured; }
  void SetSentinel(const SentinelReport& sentinel, Instant now) {
    sentinel_ = sentinel;
    sentinel_ends_at_ = now + SentinelReport::kLifetime;
  }

  // The state that this shard reports in heartbeats. Only shard 0 fills in Load::lag.
  [[nodiscard]] Load LoadAt(Instant now) const;

  // The under-replicated groups of the whole cluster, as far as their leaders have reported them.
  // REQUIRES: founded.
  [[nodiscard]] Weakened FindWeakened() const;

 private:
  void SendDue(bool is_beat, Instant now);

  void Refresh(Instant now);
  [[nodiscard]] Heartbeat Make(NodeId peer, Instant now);
  void AnnounceOwned(NodeId peer, Instant now, Heartbeat& heartbeat);

  const Context& context_;
  const Instant started_at_ = context_.now;
  PeerOutbox& outbox_;
  std::optional<Peers>& peers_;        // nullopt until the node has a topology.
  std::optional<Replicas>& replicas_;  // nullopt until the node has a topology.
  const DiskSpace& disk_;
  const Damage& damage_;
  const StallDetector& stalls_;
  const Leadership& leadership_;
  const Clocks& clocks_;
  const RecentEvents& recent_;
  const LockTable& locks_;
  const Incidents& incidents_;
  SlownessDetector& slowness_;
  Configured configured_;
  SentinelReport sentinel_;
  Instant sentinel_ends_at_ = Instant::min();
  ProgressMeter catch_up_;    // Of this node's own lag.
  Heartbeat common_;          // The fields that are the same for all peers, as last sent.
  uint64_t led_changes_ = 0;  // LedGroups::changes() plus the epoch, at the last heartbeat.
  Instant led_changed_at_ = Instant::min();
  std::map<NodeId, Instant> announced_at_;  // When each peer was last told what is owned here.
};

}  // namespace kvd::node
