#include "server/node/cluster/cluster_membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/check.h"
#include "common/text.h"
#include "server/node/cluster/job_log.h"

namespace kvd::node {
namespace {

// How long a former member still gets frames, so that it learns that it was removed.
constexpr Duration kFarewell = std::chrono::seconds(2);

// The interval between Hello calls to an unreachable member.
constexpr Duration kSeekEvery = std::chrono::seconds(2);

// The minimum interval between requests for a newer topology.
constexpr Duration kFetchEvery = std::chrono::milliseconds(100);

// For how long a newer topology is expected after a peer has last shown it. That peer may be lost.
constexpr Duration kAwaitTopology = std::chrono::seconds(5);

}  // namespace

void ClusterMembership::TakeFoundingEffects() {
  if (!context_.shard.is_first()) return;
  topology::FoundingEffects effects = founding_.TakeEffects();
  const auto append = [](auto& to, auto& from) {
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
  };
  append(effects_.founding.hellos, effects.hellos);
  append(effects_.founding.answers, effects.answers);
  append(effects_.log, effects.log);
  if (effects.bind) effects_.founding.bind = effects.bind;
  if (effects.store) effects_.founding.store = std::move(effects.store);
  for (const topology::NodeCard& card : effects.announced) {
    NoteAddress(card);
    system_.Announce(card);
  }
  if (effects.newer) Supersede(*effects.newer);
}

void ClusterMembership::Adopt() {
  context_.topology = founding_.topology();
  const topology::Member* self = context_.topology->Find(context_.card.uuid);
  KVD_CHECK(self != nullptr, "a node adopts only topologies of which it is a member");
  context_.self = self->id;
  context_.card.feature_level = founding_.feature_level();
  if (founding_.HoldsUpgrade()) {
    outbox_.LogOnce({LogLevel::kInfo,
                     "topology",
                     "this node holds the upgrade open; to finish it, restart the node without "
                     "KVD_MAX_FEATURE_LEVEL or --max-feature-level",
                     {{"feature_level", context_.card.feature_level}}});
  }
  members_ = context_.topology->members;
  jobs_ = context_.topology->jobs;
}

bool ClusterMembership::AdoptNext(Instant now) {
  const topology::Topology& topology = *context_.topology;
  context_.card.feature_level = founding_.feature_level();
  outbox_.LogOnce({LogLevel::kInfo,
                   "topology",
                   fmt::format("the cluster is at epoch {}, {}", topology.epoch.value,
                               Plural(topology.members.size(), "node")),
                   {}});
  for (LogLine& line : DescribeJobChanges(std::exchange(jobs_, topology.jobs), topology)) {
    outbox_.LogOnce(std::move(line));
  }
  if (topology.Find(context_.self) == nullptr) {
    Leave();
    return false;
  }
  for (const topology::Member& member : members_) {
    if (topology.Find(member.id) != nullptr || member.id == context_.self) continue;
    said_to_be_at_.erase(member.id);
    context_.departed.insert_or_assign(member.id, Context::Departed{member, now + kFarewell});
    outbox_.FrameTo(member.id).membership.topology = topology::EncodeTopology(topology);
  }
  members_ = topology.members;
  at_this_epoch_.clear();
  return true;
}

bool ClusterMembership::IsRemovalSpreading() const {
  if (!context_.shard.is_first() || context_.departed.empty()) return false;
  return std::ranges::any_of(peers_->ids(), [this](NodeId peer) {
    return peers_->IsReachable(peer) && !at_this_epoch_.contains(peer);
  });
}

// More topologies may arrive while the node stops, but the removal is reported only once.
void ClusterMembership::Leave() {
  if (std::exchange(has_left_, true)) return;
  if (!context_.shard.is_first()) return;
  outbox_.TellShards(*context_.topology);
  effects_.log.push_back({LogLevel::kWarn,
                          "topology",
                          fmt::format("{} is no member of cluster {} any more and stops; to join "
                                      "again as a new node, start it with an empty data directory",
                                      context_.card.name, context_.topology->cluster_name),
                          {}});
  effects_.removed = true;
}

void ClusterMembership::Publish() {
  if (!context_.shard.is_first()) return;
  outbox_.TellShards(*context_.topology);
  effects_.links = MakeLinkSet();
}

LinkSet ClusterMembership::MakeLinkSet() const {
  LinkSet links{.cluster_id = context_.topology->cluster_id,
                .targets = {},
                .removed = context_.topology->removed};
  const auto target_of = [this](const topology::Member& member) {
    return LinkTarget{.id = member.id,
                      .uuid = member.card.uuid,
                      .name = member.card.name,
                      .peer_address = member.card.peer_address,
                      .dial = context_.self < member.id};
  };
  for (const topology::Member& member : context_.topology->members) {
    if (member.id == context_.self) continue;
    LinkTarget target = target_of(member);
    // If the member has moved, the cluster file or its own announcement may be newer than the
    // topology. The announcement takes precedence.
    for (const topology::Peer& listed : listed_) {
      if (listed.name != member.card.name || listed.peer_address == target.peer_address) continue;
      target.other_address = listed.peer_address;
    }
    const auto said = said_to_be_at_.find(member.id);
    if (said != said_to_be_at_.end() && said->second != target.peer_address) {
      target.other_address = said->second;
    }
    links.targets.push_back(std::move(target));
  }
  for (const auto& [id, departed] : context_.departed) {
    links.targets.push_back(target_of(departed.member));
  }
  return links;
}

void ClusterMembership::Supersede(const topology::Topology& newer) {
  founding_.Supersede(newer);
  TakeFoundingEffects();
}

void ClusterMembership::OnMembership(NodeId peer, const topology::Envelope& envelope,
                                     const Membership& membership) {
  const topology::Topology& ours = *context_.topology;
  if (envelope.epoch > ours.epoch) {
    context_.heard_epoch = std::max(context_.heard_epoch, envelope.epoch);
    context_.awaits_topology_until = context_.now + kAwaitTopology;
  }
  if (!context_.shard.is_first()) return;
  if (!context_.departed.empty() && envelope.epoch >= ours.epoch) at_this_epoch_.insert(peer);
  if (membership.topology_wanted && envelope.epoch < ours.epoch) {
    outbox_.FrameTo(peer).membership.topology = topology::EncodeTopology(ours);
  }
  if (!membership.topology.empty()) return OnTopology(peer, membership.topology);
  if (envelope.epoch <= ours.epoch || context_.now < fetch_at_) return;
  fetch_at_ = context_.now + kFetchEvery;
  outbox_.FrameTo(peer).membership.topology_wanted = true;
  // If the level has risen past this node's cap, peers ignore its frames. A Hello is answered.
  const topology::Member* member = ours.Find(peer);
  if (member == nullptr || !founding_.HoldsUpgrade()) return;
  founding_.Seek(*member);
  TakeFoundingEffects();
}

void ClusterMembership::OnTopology(NodeId peer, const std::string& record) {
  auto topology = topology::DecodeTopology(record);
  if (topology.ok() && topology->cluster_id == context_.topology->cluster_id) {
    return Supersede(*topology);
  }
  effects_.log.push_back({LogLevel::kError,
                          "topology",
                          "a peer sent a topology that cannot be used: " +
                              (topology.ok() ? "it is of cluster " + topology->cluster_id.ToString()
                                             : Message(topology.status())),
                          {{"peer", context_.NameOf(peer)}}});
}

void ClusterMembership::NoteAddress(const topology::NodeCard& card) {
  const topology::Member* member = context_.topology->Find(card.uuid);
  if (member == nullptr || member->id == context_.self) return;
  if (member->card.peer_address == card.peer_address) return;
  std::string& known = said_to_be_at_[member->id];
  if (known == card.peer_address) return;
  known = card.peer_address;
  effects_.links = MakeLinkSet();
}

// Of two members, only the one with the lower id dials. If that member was offline while this node
// moved, it dials the old address, so this node has to contact it.
void ClusterMembership::SeekSilent(Instant now) {
  if (!context_.shard.is_first() || now < seek_at_) return;
  seek_at_ = now + kSeekEvery;
  for (const NodeId peer : peers_->Unreachable()) {
    if (const topology::Member* member = context_.topology->Find(peer)) founding_.Seek(*member);
  }
  TakeFoundingEffects();
}

void ClusterMembership::CheckPaths(Instant now) {
  if (!peers_ || now < check_paths_at_) return;
  check_paths_at_ = now + std::chrono::milliseconds(200);
  for (const topology::Member& member : context_.topology->members) {
    if (peers_->IsReachable(member.id)) founding_.Seek(member, /*is_large=*/true);
  }
  TakeFoundingEffects();
}

void ClusterMembership::ForgetDeparted(Instant now) {
  const auto gone = std::erase_if(context_.departed,
                                  [now](const auto& each) { return each.second.until <= now; });
  if (gone > 0 && context_.shard.is_first()) effects_.links = MakeLinkSet();
}

}  // namespace kvd::node
