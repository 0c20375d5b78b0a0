#include "server/node/requests/routing_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/phrases.h"
#include "server/topology/reports.h"

namespace kvd::node {
namespace {

// Nodes that lost their replica of a partition may name one another as its owner. To break such a
// cycle, every fourth attempt ignores the hints.
constexpr uint32_t kCircle = 4;

bool IsInCircles(const Request& request) {
  return request.tries % kCircle == kCircle - 1;
}

}  // namespace

// Uses the local replica's leader or the hint in hints_, whichever has the newer term. hints_ is
// needed because the replica forgets a leader that it cannot reach, though other nodes still may.
std::optional<OwnerHint> RoutingTable::OwnerOf(PartitionId partition) const {
  const auto told = hints_.find(partition);
  const raft::Replica* replica = replicas_->Find(partition);
  const Term term = replica != nullptr ? replica->term() : 0;
  const bool is_told = told != hints_.end() && told->second.term >= term;
  const auto leader = replica != nullptr ? replica->leader() : std::nullopt;
  if (leader && (!is_told || told->second.term == term)) {
    return OwnerHint{.term = term, .node = leader->node, .replica = leader->id};
  }
  return is_told ? std::optional(told->second) : std::nullopt;
}

void RoutingTable::Learn(PartitionId partition, const OwnerHint& hint) {
  if (context_.topology->Find(hint.node) == nullptr) return;
  OwnerHint& known = hints_[partition];
  if (hint.term >= known.term) known = hint;
}

// If `peer` refuses with NOT_OWNER and yet names itself as the owner, just as our hint does, then
// the hint is outdated and is forgotten.
void RoutingTable::OnReply(PartitionId partition, NodeId peer, const ForwardReply& reply) {
  const auto* refusal = std::get_if<Refusal>(&reply.result);
  const bool not_owner = refusal != nullptr && refusal->reason == Reason::kNotOwner;
  const auto told = hints_.find(partition);
  const bool in_vain = not_owner && told != hints_.end() && reply.owner == told->second;
  if (reply.owner && !(in_vain && reply.owner->node == peer)) {
    Learn(partition, *reply.owner);
  } else if (refusal != nullptr) {
    hints_.erase(partition);
  }
}

void RoutingTable::OnHeartbeat(NodeId peer, const Heartbeat& heartbeat) {
  if (!heartbeat.owned) return;
  announced_.Record(peer, heartbeat.shard, *heartbeat.owned);
  for (const OwnedPartition& owned : *heartbeat.owned) {
    if (const auto owner = announced_.Of(owned.partition)) Learn(owned.partition, *owner);
  }
}

RoutingTable::Ownership RoutingTable::OwnershipOf(PartitionId partition) const {
  if (replicas_->Get(partition) == nullptr) return OwnershipElsewhere(partition);
  const bool is_leaderless = IsLeaderless(partition);
  const auto owner = is_leaderless ? std::nullopt : OwnerOf(partition);
  if (owner && IsWithinReach(owner->node)) return {owner->node, owner->term};
  return {.node = context_.DesiredReplicas(partition).front().node, .is_leaderless = is_leaderless};
}

// If no owner is announced, one may still be on a node whose announcements do not arrive here.
RoutingTable::Ownership RoutingTable::OwnershipElsewhere(PartitionId partition) const {
  const auto hint = OwnerOf(partition);
  auto announced = announced_.Of(partition);
  if (announced && hint && hint->term > announced->term) announced = hint;  // From a reply.
  if (announced && IsWithinReach(announced->node)) return {announced->node, announced->term};
  const auto may_own = [this](NodeId node) {
    if (node == context_.self || !IsWithinReach(node)) return false;
    return !peers_->IsReachable(node) || !announced_.Announces(node);
  };
  if (hint && may_own(hint->node)) return {hint->node, hint->term};
  const auto& ring = context_.DesiredReplicas(partition);
  const auto guess = std::ranges::find_if(ring, may_own, &raft::ReplicaDescriptor::node);
  if (guess != ring.end() && !LacksMajority(partition, /*may_relay=*/true, context_.now)) {
    return {.node = guess->node};
  }
  return {.node = ring.front().node, .is_leaderless = true};
}

bool RoutingTable::IsWithinReach(NodeId node) const {
  return node == context_.self || peers_->IsReachable(node) || FindRelay(node, 0);
}

// A relay is a peer that passes a request on to the owner. Only the node that the client called may
// use one, so requests cannot loop. Every fourth attempt may use any member as a relay, because the
// nodes tried so far may be cut off from the nodes that know the owner.
std::optional<RoutingTable::Way> RoutingTable::FindWay(const Request& request) const {
  const bool may_relay = !request.is_forward();
  const auto any = [&]() -> std::optional<Way> {
    const auto replica = AnyReplica(request);
    if (!replica) return std::nullopt;
    return Way{.to = *replica, .relay = may_relay && IsInCircles(request)};
  };
  if (request.is_stale_read()) return any();
  const auto owner = OwnerOf(request.partition);
  const bool knows = replicas_->IsInTouch(request.partition, context_.now);
  if (owner && owner->node != context_.self && (knows || !IsInCircles(request))) {
    if (peers_->IsReachable(owner->node)) {
      return Way{.to = {.id = owner->replica, .node = owner->node}};
    }
    const auto relay = may_relay ? FindRelay(owner->node, request.tries) : std::nullopt;
    if (relay) return Way{.to = {.id = {}, .node = *relay}, .relay = true};
  }
  // If the local replica is in contact with its group, wait: it will learn the next owner first.
  return knows ? std::nullopt : any();
}

std::optional<RoutingTable::Way> RoutingTable::FindKeeper(PartitionId partition,
                                                          std::span<const NodeId> asked) const {
  std::vector<NodeId> candidates = context_.DesiredNodes(partition);
  if (const auto owner = OwnerOf(partition)) candidates.insert(candidates.begin(), owner->node);
  for (const topology::Member& member : context_.topology->members) candidates.push_back(member.id);
  for (const NodeId node : candidates) {
    const bool was_asked = std::ranges::find(asked, node) != asked.end();
    if (!was_asked && node != context_.self && peers_->IsReachable(node))
      return Way{.to = {.id = {}, .node = node}};
  }
  return std::nullopt;
}

RoutingTable::Server RoutingTable::GuessServer(PartitionId partition, bool stale) const {
  const auto on = [&](NodeId node) {
    return Server(node, ShardOf(partition, peers_->ShardsOf(node)));
  };
  const LocalReplica* here = replicas_->Get(partition);
  if (stale && here != nullptr && (here->Leads() || ServesStaleReads(partition)))
    return on(context_.self);
  if (const auto owner = OwnerOf(partition); owner && !stale) return on(owner->node);
  const auto& ring = context_.DesiredReplicas(partition);
  for (const raft::ReplicaDescriptor& replica : ring) {
    if (peers_->IsReachable(replica.node)) return on(replica.node);
  }
  return on(ring.front().node);
}

// LocalReplica::NextLeader() would not do here: it considers only followers that have replied, and
// a newly elected owner has not heard from any follower yet.
bool RoutingTable::HasSuccessor(PartitionId partition) const {
  const LocalReplica* replica = replicas_->Get(partition);
  if (replica == nullptr) return false;
  const Fitness own = FitnessOf(replica->soundness(), Fitness::kOnUnfitNode);
  const auto is_fitter = [&](const raft::ReplicaDescriptor& voter) {
    return peers_->FitnessOf(voter.node, partition) < own;
  };
  return std::ranges::any_of(replica->raft().configuration().voters, is_fitter);
}

bool RoutingTable::ServesStaleReads(PartitionId partition) const {
  const LocalReplica* here = replicas_->Get(partition);
  if (!stalls_.ReportedCause(context_.now).empty() && !IsLeaderless(partition)) return false;
  // A node that has just started reaches no peer yet, so only peers known to be down count as dead.
  const auto may_be_alive = [this](NodeId node) { return !peers_->IsDown(node, context_.now); };
  return here != nullptr && here->ServesStaleReads(may_be_alive);
}

// Returns a reachable node that can itself reach `owner`. `turn` rotates through the candidates.
std::optional<NodeId> RoutingTable::FindRelay(NodeId owner, uint32_t turn) const {
  std::vector<NodeId> relays;
  for (const NodeId peer : peers_->ids()) {
    if (peers_->IsReachableBy(peer, owner)) relays.push_back(peer);
  }
  if (relays.empty()) return std::nullopt;
  return relays[turn % relays.size()];
}

// Picks a different reachable node for each attempt. It begins with the nodes on which the ring
// places the partition, and goes on to all members, which may know where the partition has moved.
std::optional<raft::ReplicaDescriptor> RoutingTable::AnyReplica(const Request& request) const {
  const auto& ring = context_.DesiredReplicas(request.partition);
  const auto& members = context_.topology->members;
  const size_t places = ring.size() + members.size();
  const size_t turn = IsInCircles(request) ? request.tries / kCircle : request.tries;
  for (size_t i = 0; i < places; ++i) {
    const size_t at = (turn + i) % places;
    const raft::ReplicaDescriptor place =
        at < ring.size() ? raft::ReplicaDescriptor{.id = ring[at].id, .node = ring[at].node}
                         : raft::ReplicaDescriptor{.id = {}, .node = members[at - ring.size()].id};
    if (place.node != context_.self && peers_->IsReachable(place.node)) return place;
  }
  return std::nullopt;
}

bool RoutingTable::IsHopeless(const Request& request, Instant now) const {
  if (request.maybe_applied || MayAwaitMajority(request, request.partition, now)) return false;
  return LacksMajority(request.partition, !request.is_relay(), now);
}

// The wait paces a node's own requests, such as polls, which it repeats when they are refused.
bool RoutingTable::MayAwaitMajority(const Request& request, PartitionId partition,
                                    Instant now) const {
  if (now - request.accepted >= majority_timeout_) return false;
  if (!std::holds_alternative<CallId>(request.origin) && !request.is_scan_part()) return true;
  const auto& ring = context_.DesiredReplicas(partition);
  const auto lost = std::ranges::count_if(ring, [&](const raft::ReplicaDescriptor& replica) {
    return peers_->IsLongLost(replica.node, now);
  });
  return static_cast<size_t>(lost) * 2 < ring.size();
}

// If the local replica is in contact with its group, a majority of its voters must be reachable.
// Otherwise the owner must be, or a majority of the nodes on which the ring places the partition.
bool RoutingTable::LacksMajority(PartitionId partition, bool may_relay, Instant now) const {
  const auto is_alive = [&](NodeId node) {
    return peers_->IsReachable(node) || (may_relay && FindRelay(node, 0));
  };
  if (replicas_->IsInTouch(partition, now))
    return !replicas_->Get(partition)->HasMajority(is_alive);
  const auto owner = OwnerOf(partition);
  if (owner && is_alive(owner->node)) return false;
  const auto& ring = context_.DesiredReplicas(partition);
  const auto up = std::ranges::count_if(ring, [&](const raft::ReplicaDescriptor& replica) {
    return replica.node == context_.self || is_alive(replica.node);
  });
  return static_cast<size_t>(up) * 2 <= ring.size();
}

// A partition is not leaderless if its owner can be reached through a relay. A replica that comes
// or goes may not hear from the owner, which then announces itself.
bool RoutingTable::IsLeaderless(PartitionId partition) const {
  const auto is_alive = [this](NodeId node) { return peers_->IsReachable(node); };
  const LocalReplica* replica = replicas_->Get(partition);
  if (replica == nullptr || !replica->IsLeaderless(is_alive)) return false;
  const auto owner = OwnerOf(partition);
  if (!owner) return true;
  const bool is_announced = owner == announced_.Of(partition) && is_alive(owner->node);
  return !is_announced && !FindRelay(owner->node, 0);
}

bool RoutingTable::IsUnserved(PartitionId partition, Instant now) const {
  const auto is_alive = [this](NodeId node) { return peers_->IsReachable(node); };
  return IsLeaderless(partition) && !replicas_->Get(partition)->IsChangingHands(is_alive, now);
}

Refusal RoutingTable::NotOwner(PartitionId partition) const {
  Refusal refusal =
      RefusalOf(Reason::kNotOwner, partition,
                fmt::format("{} does not own partition {}", context_.card.name, partition.value));
  const auto hint = OwnerOf(partition);
  const topology::Member* owner = hint ? context_.topology->Find(hint->node) : nullptr;
  if (owner == nullptr) {
    refusal.message += ", and nobody is known to; try again";
    return refusal;
  }
  refusal.message += fmt::format("; {} does", owner->card.name);
  refusal.metadata["owner"] = owner->card.name;
  refusal.metadata["owner_address"] = owner->card.address;
  refusal.metadata["term"] = fmt::to_string(hint->term);
  return refusal;
}

Refusal RoutingTable::NoMajority(PartitionId partition, bool is_write) const {
  const auto& replicas = context_.DesiredReplicas(partition);
  std::string down;
  size_t up = 0;
  for (const raft::ReplicaDescriptor& replica : replicas) {
    if (replica.node == context_.self || peers_->IsReachable(replica.node)) {
      ++up;
      continue;
    }
    down += fmt::format("{}{}: {}", down.empty() ? "" : "; ", context_.NameOf(replica.node),
                        peers_->WhyUnreachable(replica.node));
  }
  const bool majority = up * 2 > replicas.size();
  const bool is_system = partition == topology::kSystemPartition;
  const std::string who =
      is_system ? "the system group" : fmt::format("partition {}", partition.value);
  const auto owner = OwnerOf(partition);
  const bool is_owned = owner && (owner->node == context_.self || peers_->IsReachable(owner->node));
  std::string message;
  if (!majority) {
    message = fmt::format("{} has no majority: {} of {} replicas up", who, up, replicas.size());
  } else if (is_owned) {
    message = fmt::format(
        "{} did not answer in time for {}: its disk may be slow, or a majority did not answer it",
        context_.NameOf(owner->node), who);
  } else {
    message = fmt::format("{} has no {} at the moment, {} of {} replicas are up", who,
                          is_system ? "leader" : "owner", up, replicas.size());
  }
  if (!down.empty()) message += fmt::format(" ({})", down);
  const std::string_view outcome = is_write ? "not written" : "not read";
  message += fmt::format("; {}", is_system ? phrases::kNothingCanChange : outcome);
  Refusal refusal{.reason = Reason::kNoMajority, .message = std::move(message)};
  refusal.metadata["epoch"] = fmt::to_string(context_.topology->epoch.value);
  if (!is_system) refusal.metadata["partition"] = fmt::to_string(partition.value);
  return refusal;
}

}  // namespace kvd::node
