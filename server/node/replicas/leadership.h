// Decides which of its partitions this node leads. A node that is draining, or whose disk is full,
// stalled or damaged, is unfit to lead: it hands each partition over to a replica of better
// Fitness, and campaigns last. So does a slow node, but it is the first choice among the unfit. A
// fit node hands a partition over only to a node that the ring prefers and that has been up for a
// while.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "common/clock.h"
#include "common/types.h"
#include "server/heartbeat/failure_detector.h"
#include "server/heartbeat/handback.h"
#include "server/node/core/context.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/leader_selection.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/slowness_detector.h"
#include "server/node/replicas/stall_detector.h"

namespace kvd::node {

class Leadership {
 public:
  Leadership(heartbeat::Handback::Options handback, const ReplicaOptions& options,
             const Context& context, const std::optional<Peers>& peers,
             std::optional<Replicas>& replicas, const DiskSpace& disk, const Damage& damage,
             const StallDetector& stalls, const SlownessDetector& slowness)
      : hand_back_every_(options.rebalance_every),
        context_(context),
        peers_(peers),
        replicas_(replicas),
        disk_(disk),
        damage_(damage),
        stalls_(stalls),
        slowness_(slowness),
        selection_(options.rank_delay, replicas),
        handback_(handback),
        preferred_handback_(handback) {}

  // Starts a short period after founding, in which the nodes still arrive one by one. In it,
  // leadership moves to preferred owners more often, and a late node is not treated as unstable.
  void OnFounded(Instant now);

  // Whether the cluster was just founded and some partition is not yet led by its preferred owner.
  [[nodiscard]] bool IsSettling(Instant now) const;

  void StartDraining() { draining_ = true; }

  // Whether the node is about to stop, or to start empty. REQUIRES: the cluster is founded.
  [[nodiscard]] bool is_draining() const {
    return draining_ || (damage_.is_found() && context_.topology->AwaitsRenewalOf(context_.self));
  }

  [[nodiscard]] bool IsFit(Instant now) const;
  [[nodiscard]] bool IsOnlySlow(Instant now) const {
    return OwnFitness(now) == Fitness::kOnSlowNode;
  }

  // Sets the round-trip times to the peers. REQUIRES: the cluster is founded.
  void SetRoundTrips(std::map<NodeId, Duration> round_trips) {
    selection_.SetRoundTrips(std::move(round_trips));
  }

  // Transfers leadership of the partitions that other nodes should lead, or of all if this node is
  // unfit. The next call retries transfers that cannot start now. REQUIRES: the cluster is founded.
  void HandOver(Instant now);

  // True if this node leads no group, or no peer is able to take over.
  [[nodiscard]] bool HasHandedOver() const;

  // When a peer is suspected, or has restarted too fast to be suspected, these start campaigns in
  // the groups that it led. When a peer is reachable again, all leaderless groups campaign.
  void OnHealth(const heartbeat::HealthChange& change, Instant now);
  void OnRestart(NodeId peer, Instant now);
  void OnLinkUp(Instant now);
  void ForgetPeer(NodeId peer) {
    handback_.Forget(peer);
    preferred_handback_.Forget(peer);
  }

 private:
  // Selects the nodes that take turns to campaign: reachable peers, and this node unless it is
  // unfit to lead. In that case it campaigns after the others.
  [[nodiscard]] IsAlive Campaigners(Instant now) const;
  [[nodiscard]] Fitness OwnFitness(Instant now) const;
  void GiveAway(Instant now);
  [[nodiscard]] bool MayHandBackTo(NodeId peer, Instant now) const;
  void NoteFitness(NodeId peer, bool is_fit, Instant now);

  const Duration hand_back_every_;
  const Context& context_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  const DiskSpace& disk_;
  const Damage& damage_;
  const StallDetector& stalls_;
  const SlownessDetector& slowness_;
  LeaderSelection selection_;
  heartbeat::Handback handback_;
  // A preferred node takes all partitions with it. It therefore also waits, longer each time, after
  // it was unfit or has restarted without being suspected.
  heartbeat::Handback preferred_handback_;
  Instant hand_back_at_ = context_.now;
  Instant settles_until_ = Instant::min();
  bool draining_ = false;
};

}  // namespace kvd::node
