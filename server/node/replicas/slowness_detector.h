// Finds out whether this node is slow: it works, but its disk or its link is much slower than those
// of its peers. A slow node hands its partitions over (leadership.h), and tells its peers why. It
// stays ready, because its replicas still count. StallDetector covers a disk that hardly works.
//
// This class takes the measurements and exchanges them in heartbeats. heartbeat::SlownessJudge
// decides. Each shard judges its own writes to the log, and shard 0 also judges the link. A shard
// that finds the node slow tells the other shards.
//
// Probes cost bandwidth, so the link is only probed while data for peers waits in a queue, and
// while it counts as slow. Catching up fills disks and links, and what is measured then is ignored.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/slowness.h"
#include "common/types.h"
#include "server/heartbeat/slowness_judge.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/peers/link_meter.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"

namespace kvd::node {

class SlownessDetector {
 public:
  SlownessDetector(const Context& context, PeerOutbox& outbox, std::optional<Peers>& peers)
      : context_(context), outbox_(outbox), peers_(peers), links_(context, peers) {}

  void OnLogWrite(Duration took) { quickest_write_ = std::min(quickest_write_, took); }
  void OnFrame(NodeId peer, const Frame& frame) { links_.OnFrame(peer, frame); }
  void OnVerdictOfOtherShard(const Slowness& why);
  void ForgetPeer(NodeId peer) { links_.ForgetPeer(peer); }

  // Call once per heartbeat interval. `late` is by how much that call is late.
  // REQUIRES: the cluster is founded.
  void Examine(Duration late);

  // The report for a heartbeat that is about to go to `peer`. It may carry a probe.
  [[nodiscard]] SpeedReport ReportFor(NodeId peer);

  // Why this node is slow; nullopt if it is not.
  [[nodiscard]] const std::optional<Slowness>& verdict() const {
    return judge_.verdict() ? judge_.verdict() : of_other_shard_;
  }

 private:
  void EndPeriod();
  void NoteCatchingUp(const raft::Lag& lag);
  [[nodiscard]] bool IsCatchUpRunning(const raft::Lag& own_lag) const;
  [[nodiscard]] std::vector<heartbeat::SlownessJudge::Peer> SpeedsOfPeers() const;
  [[nodiscard]] bool IsLinkSlow() const;
  void ProbeIfDue(bool is_congested);
  void LogChange();

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  LinkMeter links_;
  heartbeat::SlownessJudge judge_;

  Instant period_began_at_ = context_.now;
  Duration quickest_write_ = Duration::max();  // Of this period, like `late_`.
  Duration late_{};

  Duration reported_write_{};  // The quickest write of the latest period that had one.
  Instant reported_write_until_ = Instant::min();

  Instant absent_at_ = context_.now;  // When the node started, or last was paused or cut off.
  bool has_caught_up_ = false;        // True if it has lacked little at some time since then.
  std::optional<Instant> probed_at_;
  Instant unsuspected_at_ = context_.now;          // When the link last had a score of 0.
  Instant compare_slow_link_at_ = Instant::min();  // When a slow node next asks its peers to probe.

  std::optional<Slowness> of_other_shard_;
  Instant of_other_shard_until_ = Instant::min();
  bool is_logged_as_slow_ = false;
};

}  // namespace kvd::node
