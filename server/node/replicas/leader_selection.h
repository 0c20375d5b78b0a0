// Chooses the next leader of a group. When a leader is suspected, its followers campaign one after
// another, in order of preference. This node also transfers away the leaderships that it should not
// hold. Any voter can lead. The nodes to which the hash ring assigns the partition are preferred,
// in ring order, and all other voters follow.
//
// Pure. Threading: confined to the node.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/replicas/local_replica.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

// Whether `leader` can transfer its group to the voter on `node` without holding writes up.
[[nodiscard]] bool CanTakeOverAtOnce(const LocalReplica& leader, NodeId node, Instant now);

// `may_lead` tells whether a node is fit to lead. All methods REQUIRE that the cluster is founded.
class LeaderSelection {
 public:
  // Before it campaigns, a replica waits `rank_delay` plus a round trip for each replica that is
  // ahead of it in ring order.
  LeaderSelection(Duration rank_delay, std::optional<Replicas>& replicas)
      : rank_delay_(rank_delay), replicas_(replicas) {}

  // Sets the round-trip times to the peers, which delay campaigns. A missing peer counts as near.
  void SetRoundTrips(std::map<NodeId, Duration> round_trips);

  // Lets the replicas whose leader is on `peer` vote for others and campaign. Replicas on fit nodes
  // campaign first, in ring order.
  void OnSuspected(NodeId peer, const IsAlive& may_lead, Instant now);

  void CampaignWhereLeaderless(const IsAlive& may_lead, Instant now);

  // Transfers the leadership of each group to its most up-to-date voter that is fitter. Groups
  // that cannot transfer now are retried by the next call.
  using IsFitter = std::function<bool(NodeId voter, const LocalReplica& leader)>;
  void GiveAway(const IsFitter& is_fitter, Instant now);

  // For each group led here, transfers leadership to the first node in ring order that is fit to
  // lead, unless this node is ahead of it in that order.
  void HandBack(const IsAlive& may_lead, Instant now);

 private:
  void Campaign(const LocalReplica& replica, const IsAlive& may_lead, Instant now);

  const Duration rank_delay_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  std::map<NodeId, Duration> round_trips_;
};

}  // namespace kvd::node
