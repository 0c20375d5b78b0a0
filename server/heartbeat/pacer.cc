#include "server/heartbeat/pacer.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace kvd::heartbeat {
namespace {

// How long a call of Watch() or OnSharedGroup() stays in effect. Both times are longer than the
// heartbeat interval of an idle Raft group.
constexpr Duration kWatchedFor = std::chrono::seconds(1);
constexpr Duration kSharedFor = std::chrono::seconds(5);

constexpr Duration kTimeToRead = std::chrono::milliseconds(20);
constexpr Duration kGroupPause = std::chrono::milliseconds(350);
constexpr Duration kPausePerMember = std::chrono::milliseconds(50);

}  // namespace

void Pacer::SetPeers(NodeId self, const std::vector<NodeId>& peers, bool enabled) {
  std::vector<Peer> next;
  next.reserve(peers.size());
  for (const NodeId id : peers) {
    const Peer* known = Find(id);
    next.push_back(known != nullptr ? *known : Peer{.id = id});
  }
  peers_ = std::move(next);
  self_ = self;
  enabled_ = enabled;
  if (!enabled) TellAll();
}

Pacer::Peer* Pacer::Find(NodeId id) {
  const auto at = std::ranges::lower_bound(peers_, id, {}, &Peer::id);
  return at != peers_.end() && at->id == id ? &*at : nullptr;
}

void Pacer::Hurry(Peer& peer, Instant now) {
  peer.is_urgent = true;
  urgent_at_ = std::min(urgent_at_, now);
}

void Pacer::OnLinkChanged(NodeId peer, Instant now) {
  Peer* found = Find(peer);
  if (found == nullptr) return;
  *found = {.id = peer, .watched_until = now + kWatchedFor};
  detector_.SetPause(peer, Duration::zero(), now);
}

void Pacer::Watch(NodeId peer, Instant now) {
  Peer* found = Find(peer);
  if (found == nullptr) return;
  found->watched_until = now + kWatchedFor;
  if (found->granted > Duration::zero()) Hurry(*found, now);
}

void Pacer::OnSharedGroup(NodeId peer, Instant now) {
  Peer* found = Find(peer);
  if (found == nullptr) return;
  found->shares_until = now + kSharedFor;
  if (found->granted > kGroupPause) Hurry(*found, now);
}

void Pacer::OnGrant(NodeId peer, Duration pause, Instant now, uint32_t shard) {
  Peer* found = Find(peer);
  if (found == nullptr) return;
  if (pause < std::exchange(found->allowed, pause)) Hurry(*found, now);
  found->has_spoken[shard] = true;
  // Replies to the peer's Raft heartbeats travel in this node's heartbeats. If this node has sent
  // two since it last heard one, the peer would go two pauses without a reply. So send one soon.
  if (found->spoke_twice[shard]) found->is_wanted = true;
}

void Pacer::OnMissed(NodeId peer, Instant now) {
  Watch(peer, now);
  detector_.Missed(peer, now);
}

void Pacer::SendSoon(NodeId peer, Instant now) {
  if (Peer* found = Find(peer)) Hurry(*found, now);
}

void Pacer::TellAll() {
  for (Peer& peer : peers_) peer.is_wanted = true;
}

std::vector<Pacer::Due> Pacer::TakeDue(bool is_beat, Instant now) {
  FindMissed(now);
  if (is_beat) WatchNeighbours(now);
  urgent_at_ = Instant::max();
  std::vector<Due> due;
  for (Peer& peer : peers_) {
    // End the pause a little early, because the peer's clock may run faster.
    const bool has_paused = now - peer.sent_at >= peer.pause - peer.pause / 16;
    const bool is_due = peer.is_urgent || (is_beat && (has_paused || peer.is_wanted));
    if (is_due) due.push_back(Send(peer, now));
  }
  return due;
}

// Whether to wait before reporting a neighbour as missed. If this node has just stalled, the
// neighbour's frames may have arrived but still be unread, so it waits once, for kTimeToRead.
bool Pacer::MayBeUnread(Instant overdue_at, Instant now) {
  if (now > overdue_at + kTimeToRead && reads_until_ < overdue_at) reads_until_ = now + kTimeToRead;
  return now < reads_until_;
}

void Pacer::FindMissed(Instant now) {
  const std::vector<NodeId> before = std::exchange(missed_, {});
  for (const NodeId neighbour : neighbours_) {
    const Instant overdue_at = detector_.OverdueAt(neighbour);
    if (now < overdue_at) continue;
    const bool is_news = std::ranges::count(before, neighbour) == 0;
    if (is_news && MayBeUnread(overdue_at, now)) continue;
    missed_.push_back(neighbour);
    if (!is_news) continue;
    for (Peer& peer : peers_) Hurry(peer, now);
  }
}

// The neighbours are the nearest live peers above and below this node's id, wrapping around.
void Pacer::WatchNeighbours(Instant now) {
  neighbours_.clear();
  if (!enabled_) return;
  const size_t count = peers_.size();
  const auto above =
      static_cast<size_t>(std::ranges::lower_bound(peers_, self_, {}, &Peer::id) - peers_.begin());
  for (const bool upwards : {true, false}) {
    for (size_t i = 0; i < count; ++i) {
      const NodeId id = peers_[(above + (upwards ? i : count - 1 - i)) % count].id;
      if (detector_.Of(id) != PeerHealth::kAlive) continue;
      if (std::ranges::count(neighbours_, id) == 0) neighbours_.push_back(id);
      Watch(id, now);
      break;
    }
  }
}

Duration Pacer::GrantFor(const Peer& peer, Instant now) const {
  if (!enabled_ || now < peer.watched_until || !detector_.IsHeard(peer.id, now)) return {};
  if (now < peer.shares_until) return kGroupPause;
  // Vary the pause by pair of nodes, so that the pauses do not all end in the same interval.
  const auto members = static_cast<int64_t>(peers_.size() + 1);
  const int64_t spread = (int64_t{self_.value} + peer.id.value) % members;
  return std::max(kGroupPause, (members + spread) * kPausePerMember);
}

Pacer::Due Pacer::Send(Peer& peer, Instant now) {
  const Duration grant = GrantFor(peer, now);
  if (std::exchange(peer.granted, grant) != grant) detector_.SetPause(peer.id, grant, now);
  const Duration before = std::exchange(peer.pause, std::min(grant, peer.allowed));
  peer.sent_at = now;
  peer.spoke_twice = ~std::exchange(peer.has_spoken, {});
  peer.is_urgent = false;
  peer.is_wanted = false;
  return {.peer = peer.id, .grant = grant, .is_sparse = before + peer.pause > Duration::zero()};
}

Instant Pacer::NextUrgentAt() const {
  Instant at = urgent_at_;
  for (const NodeId neighbour : neighbours_) {
    if (std::ranges::count(missed_, neighbour) > 0) continue;
    at = std::min(at, std::max(detector_.OverdueAt(neighbour), reads_until_));
  }
  return at;
}

}  // namespace kvd::heartbeat
