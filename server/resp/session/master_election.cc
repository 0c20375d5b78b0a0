#include "server/resp/session/master_election.h"

#include <algorithm>
#include <utility>

namespace kvd::resp {
namespace {

std::string TextOfAddress(const MasterElection::Address& address) {
  return address ? address->ToString() : "";
}

MasterElection::Address AddressInText(const std::string& text) {
  if (text.empty()) return std::nullopt;
  const auto parsed = config::HostPort::Parse(text);
  return parsed.ok() ? MasterElection::Address(*parsed) : std::nullopt;
}

bool IsHeard(const node::NodeView& each) {
  return each.load &&
         (each.state == node::NodeState::kUp || each.state == node::NodeState::kDraining);
}

}  // namespace

std::set<MasterElection::Address> MasterElection::Observe(const node::ClusterView& view,
                                                          const Self& self, Instant now) {
  NoteLinks(view, now);
  NotePeers(view);
  is_isolated_ = self.shares_master && heard_ == 1 && view.nodes.size() > 1 && view.replication > 1;
  const bool is_stable = stable_at_ && now >= *stable_at_;
  own_.address = self.is_serving ? self.address : Address();
  own_.sentinel_only_address = self.is_serving ? self.sentinel_only_address : Address();
  former_masters_.insert(master_.address);
  master_ = self.shares_master ? Elect(view, is_stable) : Candidate();
  const bool has_clients = std::exchange(was_serving_, self.is_serving) && self.is_serving;
  if (!has_clients) {
    former_masters_.clear();
    former_peers_ = peers_;
  }
  has_lost_peer_ = is_stable && std::ranges::any_of(view.nodes, [this](const auto& each) {
                     return !IsHeard(each) && former_peers_.contains(each.card.name);
                   });
  return is_stable ? TakeAbandoned() : std::set<Address>();
}

node::SentinelReport MasterElection::report() const {
  return {.address = TextOfAddress(own_.address),
          .epoch = own_.epoch,
          .sentinel_only_address = TextOfAddress(own_.sentinel_only_address),
          .master = TextOfAddress(master_.address)};
}

// A Sentinel that reports no master, for example because it shares none, may name this node.
bool MasterElection::is_replica() const {
  const auto may_name_it = [this](const auto& peer) {
    return peer.second.master ? peer.second.master == own_.address
                              : peer.second.address.has_value();
  };
  return own_.address && master_.address && master_.address != own_.address &&
         std::ranges::none_of(peers_, may_name_it);
}

void MasterElection::NoteLinks(const node::ClusterView& view, Instant now) {
  members_ = view.nodes.size();
  const size_t before = heard_;
  heard_ = static_cast<size_t>(std::ranges::count_if(view.nodes, IsHeard));
  if (2 * heard_ <= view.nodes.size()) {
    stable_at_.reset();
  } else if (heard_ == view.nodes.size()) {
    stable_at_ = now;
  } else if (!stable_at_) {
    stable_at_ = now + kWaitAfterReturn;
  } else if (heard_ < before && now >= *stable_at_) {
    stable_at_ = now + kWaitAfterLoss;
  }
}

void MasterElection::NotePeers(const node::ClusterView& view) {
  peers_.clear();
  for (const node::NodeView& each : view.nodes) {
    if (each.card.name == view.self.name) own_.owned = each.owned;
    if (each.card.name == view.self.name || each.state != node::NodeState::kUp || !each.load)
      continue;
    const node::SentinelReport& told = each.load->sentinel;
    Candidate& peer = peers_[each.card.name];
    peer.epoch = told.epoch;
    peer.owned = each.owned;
    highest_peer_epoch_ = std::max(highest_peer_epoch_, told.epoch);
    peer.address = AddressInText(told.address);
    peer.sentinel_only_address = AddressInText(told.sentinel_only_address);
    peer.master = AddressInText(told.master);
  }
}

MasterElection::Candidate MasterElection::Elect(const node::ClusterView& view, bool may_claim) {
  const std::string& own_name = view.self.name;
  Candidates all = peers_;
  all[own_name] = own_;
  std::erase_if(all, [](const auto& each) { return !each.second.address; });
  auto best = std::ranges::max_element(all, {}, [](const auto& each) { return each.second.epoch; });
  if (best == all.end()) return {};
  const auto owner =
      std::ranges::max_element(all, {}, [](const auto& each) { return each.second.owned; });
  if (view.preference.is_set() && owner->second.owned > 2 * best->second.owned) best = owner;
  if (best->first != own_name) return best->second;
  if (may_claim) own_.epoch = std::max(own_.epoch, highest_peer_epoch_ + 1);
  return own_;
}

// Without a shared master each node has clients. So may a node without an address.
std::set<MasterElection::Address> MasterElection::TakeAbandoned() {
  std::set<Address> abandoned = std::exchange(former_masters_, {});
  abandoned.erase(master_.address);
  for (const auto& [name, former] : former_peers_) {
    const auto peer = peers_.find(name);
    const bool is_lost = peer == peers_.end() || (former.address && !peer->second.address);
    if (is_lost && (!master_.address || !former.address)) abandoned.insert(former.address);
  }
  former_peers_ = peers_;
  return abandoned;
}

}  // namespace kvd::resp
