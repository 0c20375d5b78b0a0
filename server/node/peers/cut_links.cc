#include "server/node/peers/cut_links.h"

#include <algorithm>
#include <set>
#include <utility>

namespace kvd::node {

void CutLinks::OnHeartbeat(NodeId peer, const Heartbeat& heartbeat) {
  if (!context_.shard.is_first() || !heartbeat.shard.is_first()) return;
  const auto before = disagreements_.extract(peer);
  if (heartbeat.hears.empty()) return;  // A peer that hears nobody is cut off as a whole.

  std::vector<NodeId> hears = heartbeat.hears;
  std::ranges::sort(hears);
  for (const topology::Member& third : context_.topology->members) {
    if (third.id == peer || third.id == context_.self) continue;
    const bool peer_hears = std::ranges::binary_search(hears, third.id);
    if (peer_hears == peers_->IsReachable(third.id)) continue;

    Disagreement found{.peer_hears = peer_hears, .since = context_.now, .until = context_.now};
    if (before && before.mapped().contains(third.id)) {
      const Disagreement& earlier = before.mapped().at(third.id);
      if (earlier.peer_hears == peer_hears) found.since = earlier.since;
    }
    disagreements_[peer].emplace(third.id, found);
  }
}

std::vector<CutLink> CutLinks::Find() const {
  std::set<CutLink> cuts;
  for (const auto& [peer, about] : disagreements_) {
    if (!peers_->IsReachable(peer)) continue;
    for (const auto& [third, found] : about) {
      const bool holds = found.peer_hears != peers_->IsReachable(third);
      if (!holds || found.until - found.since < kLasting) continue;
      if (context_.topology->Find(third) == nullptr) continue;
      CutLink cut(context_.NameOf(found.peer_hears ? context_.self : peer), context_.NameOf(third));
      if (cut.second < cut.first) cut.first.swap(cut.second);
      cuts.insert(std::move(cut));
    }
  }
  return {cuts.begin(), cuts.end()};
}

}  // namespace kvd::node
