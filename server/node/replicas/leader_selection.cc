#include "server/node/replicas/leader_selection.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace kvd::node {

bool CanTakeOverAtOnce(const LocalReplica& leader, NodeId node, Instant now) {
  const raft::Replica& raft = leader.raft();
  // A new leader would begin a running transfer again. In a joint configuration it would lose
  // its election, because it lacks the entry that ends the change.
  if (!raft.IsServing() || raft.PinnedAfter(now) || raft.configuration().IsJoint()) return false;
  const std::vector<raft::ReplicaDescriptor>& voters = raft.configuration().voters;
  const auto voter = std::ranges::find(voters, node, &raft::ReplicaDescriptor::node);
  if (voter == voters.end()) return false;
  // Writes wait while the new leader catches up, so it must have little left to do.
  const auto progress = raft.ProgressOf(voter->id);
  return progress && progress->active && progress->sent >= raft.commit() &&
         progress->match + kInFlightEntries >= raft.last();
}

void LeaderSelection::SetRoundTrips(std::map<NodeId, Duration> round_trips) {
  round_trips_ = std::move(round_trips);
  Duration longest{};
  for (const auto& [peer, time] : round_trips_) longest = std::max(longest, time);
  replicas_->SetRoundTrip(longest);
}

void LeaderSelection::OnSuspected(NodeId peer, const IsAlive& may_lead, Instant now) {
  for (const auto& [partition, replica] : replicas_->all()) {
    if (replica.raft().MayBeLedBy(peer)) Campaign(replica, may_lead, now);
  }
}

void LeaderSelection::CampaignWhereLeaderless(const IsAlive& may_lead, Instant now) {
  for (const auto& [partition, replica] : replicas_->all()) {
    if (!replica.raft().leader()) Campaign(replica, may_lead, now);
  }
}

// Schedules a campaign, late enough for each preferred replica to have requested its votes first. A
// replica on a node that is unfit to lead waits for all fit ones, and for unfit ones ahead of it.
// A damaged replica comes last.
void LeaderSelection::Campaign(const LocalReplica& replica, const IsAlive& may_lead, Instant now) {
  const NodeId self_node = replica.raft().self().node;
  const std::vector<raft::ReplicaDescriptor> ranked = replica.Ranked();
  const auto self = std::ranges::find(ranked, self_node, &raft::ReplicaDescriptor::node);
  const bool is_fit = may_lead(self_node);
  Duration delay{};
  for (auto voter = ranked.begin(); voter != (is_fit ? self : ranked.end()); ++voter) {
    if (!may_lead(voter->node)) continue;
    const auto far = round_trips_.find(voter->node);
    delay += rank_delay_ + (far != round_trips_.end() ? far->second : Duration::zero());
  }
  if (!is_fit) delay += (1 + (self - ranked.begin())) * rank_delay_;
  if (!replica.is_sound()) delay += std::ssize(ranked) * rank_delay_;
  replicas_->Campaign(replica.partition(), delay, now);
}

void LeaderSelection::GiveAway(const IsFitter& is_fitter, Instant now) {
  for (const auto& [partition, replica] : replicas_->all()) {
    if (replica.raft().role() != raft::Role::kLeader || replica.raft().IsTransferring()) continue;
    const auto next =
        replica.NextLeader([&, &leader = replica](const raft::ReplicaDescriptor& voter) {
          return is_fitter(voter.node, leader);
        });
    if (next) (void)replicas_->Transfer(partition, *next, now);
  }
}

void LeaderSelection::HandBack(const IsAlive& may_lead, Instant now) {
  for (const auto& [partition, replica] : replicas_->all()) {
    const raft::Replica& raft = replica.raft();
    if (!raft.IsServing()) continue;
    const std::vector<raft::ReplicaDescriptor> ranked = replica.Ranked();
    const auto first = std::ranges::find_if(ranked, [&](const raft::ReplicaDescriptor& voter) {
      return voter.node == raft.self().node || may_lead(voter.node);
    });
    if (first == ranked.end() || first->node == raft.self().node) continue;
    if (!CanTakeOverAtOnce(replica, first->node, now)) continue;
    (void)replicas_->Transfer(partition, first->id, now);
  }
}

}  // namespace kvd::node
