// Which partitions this node leads, of those that it has a replica of. A node that is draining, or
// whose disk is full, stalled or damaged, is not fit to lead: it hands everything over to nodes
// that are, and campaigns last. A fit node hands over only what the ring prefers elsewhere, to
// nodes that have been up for a while.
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
#include "server/node/core/effects.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/leader_selection.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class Leadership {
 public:
  struct Options {
    heartbeat::Handback::Options handback;

    // How often partitions are handed back to the nodes that the ring prefers.
    Duration hand_back_every{};

    // See LeaderSelection.
    Duration rank_delay{};

    // A write to the log that takes longer shows that the disk is stalled, for this pause at least.
    Duration stalled_after{};
    Duration stall_pause{};
  };

  Leadership(Options options, Instant now, const Context& context, Effects& effects,
             const std::optional<Peers>& peers, std::optional<Replicas>& replicas,
             const DiskSpace& disk, const Damage& damage)
      : options_(options),
        context_(context),
        effects_(effects),
        peers_(peers),
        replicas_(replicas),
        disk_(disk),
        damage_(damage),
        selection_(options.rank_delay, replicas),
        handback_(options.handback),
        hand_back_at_(now) {}

  // The cluster was founded just now. For a few seconds its nodes arrive one by one: owners are
  // handed back more often, and to nodes that were not there yet.
  void OnFounded(Instant now);

  // Whether some partition is not led yet by the node that the ring prefers, since the cluster
  // was just founded.
  [[nodiscard]] bool IsSettling(Instant now) const;

  void StartDraining() { draining_ = true; }
  [[nodiscard]] bool is_draining() const { return draining_; }

  [[nodiscard]] bool IsFit(Instant now) const;

  // Writes to the log take too long, one after the other: a single slow one is not told to others.
  [[nodiscard]] bool IsDiskStalled(Instant now) const {
    return stall_lasts_ && now < stalled_until_;
  }

  // How far other nodes are. REQUIRES: founded.
  void SetRoundTrips(std::map<NodeId, Duration> round_trips) {
    selection_.SetRoundTrips(std::move(round_trips));
  }

  // Hands over what other nodes should lead: everything if this node is not fit. Replicas that
  // cannot hand over now do so with the next call. REQUIRES: founded.
  void HandOver(Instant now);

  // True when no partition that another node could lead is led here.
  [[nodiscard]] bool HasHandedOver() const;

  // Campaigns for partitions whose leader was at a peer that is suspected, or that was restarted
  // too fast to be suspected; and for all that have no leader, when a peer is heard again.
  void OnHealth(const heartbeat::HealthChange& change, Instant now);
  void OnRestart(NodeId peer, Instant now);
  void OnLinkUp(Instant now);

 private:
  // The nodes that campaign in turn. Nodes that are not reachable do not, and this one comes last
  // if it is not fit.
  [[nodiscard]] IsAlive Campaigners(Instant now) const;
  void NoteStall(Instant now);

  const Options options_;
  const Context& context_;
  Effects& effects_;
  const std::optional<Peers>& peers_;  // None before founding.
  std::optional<Replicas>& replicas_;  // Likewise.
  const DiskSpace& disk_;
  const Damage& damage_;
  LeaderSelection selection_;
  heartbeat::Handback handback_;
  Instant hand_back_at_;
  Instant settles_until_ = Instant::min();
  Instant stalled_since_ = Instant::min();
  Instant stalled_until_ = Instant::min();
  bool stall_lasts_ = false;
  bool draining_ = false;
};

}  // namespace kvd::node
