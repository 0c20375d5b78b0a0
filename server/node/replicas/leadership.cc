#include "server/node/replicas/leadership.h"

#include <algorithm>
#include <chrono>

namespace kvd::node {
namespace {

// For kSettling after founding, partitions are handed back to their preferred owners every
// kSettlingStep.
constexpr Duration kSettling = std::chrono::seconds(15);
constexpr Duration kSettlingStep = std::chrono::milliseconds(100);

}  // namespace

void Leadership::OnFounded(Instant now) {
  settles_until_ = now + kSettling;
}

bool Leadership::IsSettling(Instant now) const {
  if (now >= settles_until_) return false;
  const topology::Topology& topology = *context_.topology;
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    if (!context_.shard.Holds(PartitionId{p})) continue;
    const raft::Replica* replica = replicas_->Find(PartitionId{p});
    if (replica == nullptr) continue;
    const auto owner = replica->leader();
    const NodeId preferred = topology.PreferredOwner(PartitionId{p}).node;
    if (owner && owner->node == preferred) continue;
    if (preferred == context_.self ? IsFit(now) : peers_->MayLead(preferred)) return true;
  }
  return false;
}

bool Leadership::IsFit(Instant now) const {
  return OwnFitness(now) == Fitness::kFit;
}

Fitness Leadership::OwnFitness(Instant now) const {
  if (is_draining() || disk_.headroom().full || stalls_.IsStalled(now))
    return Fitness::kOnUnfitNode;
  if (damage_.is_found()) return Fitness::kOnDamagedNode;
  return slowness_.verdict() ? Fitness::kOnSlowNode : Fitness::kFit;
}

IsAlive Leadership::Campaigners(Instant now) const {
  return [this, is_fit = IsFit(now)](NodeId id) {
    return id == context_.self ? is_fit : peers_->IsReachable(id);
  };
}

void Leadership::HandOver(Instant now) {
  for (const NodeId peer : peers_->ids()) NoteFitness(peer, peers_->MayLead(peer), now);
  if (!IsFit(now)) return GiveAway(now);
  if (now < hand_back_at_) return;
  hand_back_at_ = now + (now < settles_until_ ? kSettlingStep : hand_back_every_);
  selection_.HandBack([this, now](NodeId id) { return MayHandBackTo(id, now); }, now);
}

void Leadership::GiveAway(Instant now) {
  // A slow node would pass a partition on, so it gets only those that no fit node can take now.
  const bool is_slow = IsOnlySlow(now);
  if (is_slow ||
      std::ranges::any_of(peers_->ids(), [this](NodeId id) { return peers_->IsOnlySlow(id); })) {
    const auto is_ready = [this, now](NodeId id, const LocalReplica& leader) {
      return peers_->MayLead(id) && CanTakeOverAtOnce(leader, id, now);
    };
    selection_.GiveAway(is_ready, now);
  }
  // A slow node can still write, which is better than waiting for a successor that is far behind.
  if (is_slow) return;
  const auto is_fitter = [this, own = OwnFitness(now)](NodeId id, const LocalReplica& leader) {
    return peers_->FitnessOf(id, leader.partition()) < FitnessOf(leader.soundness(), own);
  };
  selection_.GiveAway(is_fitter, now);
}

bool Leadership::MayHandBackTo(NodeId peer, Instant now) const {
  return peers_->MayLead(peer) && handback_.MayOwnAt(peer) <= now &&
         preferred_handback_.MayOwnAt(peer) <= now;
}

void Leadership::NoteFitness(NodeId peer, bool is_fit, Instant now) {
  using heartbeat::PeerHealth;
  if (!context_.topology->IsPreferred(peer)) return preferred_handback_.Forget(peer);
  preferred_handback_.Observe(
      {.peer = peer, .to = is_fit ? PeerHealth::kAlive : PeerHealth::kSuspect, .why = {}}, now);
}

bool Leadership::HasHandedOver() const {
  if (!replicas_ || replicas_->CountLed() == 0) return true;
  return std::ranges::none_of(
      peers_->ids(), [this](NodeId id) { return peers_->MayLead(id) || peers_->IsOnlySlow(id); });
}

void Leadership::OnHealth(const heartbeat::HealthChange& change, Instant now) {
  // A node that connects late to a new cluster does not count as flapping.
  if (now >= settles_until_) handback_.Observe(change, now);
  if (change.to == heartbeat::PeerHealth::kAlive) {
    selection_.CampaignWhereLeaderless(Campaigners(now), now);
  } else {
    selection_.OnSuspected(change.peer, Campaigners(now), now);
  }
}

void Leadership::OnRestart(NodeId peer, Instant now) {
  NoteFitness(peer, /*is_fit=*/false, now);
  selection_.OnSuspected(peer, Campaigners(now), now);
}

void Leadership::OnLinkUp(Instant now) {
  selection_.CampaignWhereLeaderless(Campaigners(now), now);
}

}  // namespace kvd::node
