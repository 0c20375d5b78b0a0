// Chooses the next leader of a group. If a leader is suspected, the local replicas campaign, each
// after the replicas that are preferred to it. If this node should lead less, it transfers
// leadership. A group's configuration determines which replicas can lead. The ring determines the
// preference: its nodes come first, in ring order, then all other members.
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

// `may_lead` tells whether a node is fit to lead. All methods REQUIRE that the cluster is founded.
class LeaderSelection {
 public:
  // `rank_delay`: the time between the campaigns of two consecutive replicas in ring order, in
  // addition to the round trip to the earlier one.
  LeaderSelection(Duration rank_delay, std::optional<Replicas>& replicas)
      : rank_delay_(rank_delay), replicas_(replicas) {}

  // Sets the round-trip times to the peers, which delay campaigns. A missing peer counts as near.
  void SetRoundTrips(std::map<NodeId, Duration> round_trips);

  // Lets the replicas whose leader is on `peer` vote for others and campaign. Replicas on fit nodes
  // campaign first, in ring order.
  void OnSuspected(NodeId peer, const IsAlive& may_lead, Instant now);

  // Starts a campaign in every leaderless group, delayed so that preferred replicas go first.
  void CampaignWhereLeaderless(const IsAlive& may_lead, Instant now);

  // Transfers the leadership of each group to its most up-to-date voter on a fit node. Groups that
  // cannot transfer now are retried by the next call.
  void GiveAway(const IsAlive& may_lead, Instant now);

  // Transfers the leadership of each group to the fit node that comes first in ring order, if it
  // comes before this one.
  void HandBack(const IsAlive& may_lead, Instant now);

 private:
  void Campaign(const LocalReplica& replica, const IsAlive& may_lead, Instant now);

  const Duration rank_delay_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  std::map<NodeId, Duration> round_trips_;
};

}  // namespace kvd::node
