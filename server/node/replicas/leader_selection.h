// Which replica leads a group next. If a leader may be lost, the replicas here campaign, each after
// those that should lead rather than it. If this node should lead less, it transfers leadership.
// The configuration of a group says which replicas can lead; the ring says which should: its nodes
// come first, in its order, and members elsewhere last.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/replicas/local_replica.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

// The nodes for which `may_lead` holds are fit to lead. REQUIRES, of all methods: founded.
class LeaderSelection {
 public:
  // `rank_delay`: between the campaigns of the first and the second in ring order, and so on;
  // beside the round trip to the first.
  LeaderSelection(Duration rank_delay, std::optional<Replicas>& replicas)
      : rank_delay_(rank_delay), replicas_(replicas) {}

  // How far other nodes are; nodes that are not named are near.
  void SetRoundTrips(std::map<NodeId, Duration> round_trips);

  // `peer` is suspected: replicas that have their leader there vote for others, and may campaign:
  // first those on nodes that are fit, in ring order, then the rest.
  void OnSuspected(NodeId peer, const IsAlive& may_lead, Instant now);

  // Likewise for every group without a leader.
  void CampaignWhereLeaderless(const IsAlive& may_lead, Instant now);

  // Transfers the leadership of all groups to fit nodes, for each to the most advanced one.
  // Replicas that cannot do so now are left to the next call.
  void GiveAway(const IsAlive& may_lead, Instant now);

  // Transfers the leadership of each group to the fit node that comes first in ring order, if it
  // comes before this one.
  void HandBack(const IsAlive& may_lead, Instant now);

 private:
  void Campaign(const LocalReplica& replica, const IsAlive& may_lead, Instant now);

  const Duration rank_delay_;
  std::optional<Replicas>& replicas_;  // None before founding.
  std::map<NodeId, Duration> round_trips_;
};

}  // namespace kvd::node
