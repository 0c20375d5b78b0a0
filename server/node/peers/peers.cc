#include "server/node/peers/peers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "common/link_failure.h"
#include "common/sabotage.h"
#include "server/node/core/context.h"
#include "server/node/core/stall.h"

namespace kvd::node {
namespace {

using heartbeat::PeerHealth;
using heartbeat::Suspicion;

static_assert(DescribeStall(Stall::kShard) == link_failure::kStuckShard);

// How long the peer has been silent, not counting a heartbeat pause that was granted to it.
Duration SilenceOfPeer(const heartbeat::PeerState& state, Instant now) {
  return std::max(now - state.heard_at.value_or(state.since) - state.excused, Duration::zero());
}

// The least value of `field` in the latest heartbeats of a peer's shards; 0 until all were heard.
template <typename T>
T LeastOfShards(const std::map<uint32_t, Heartbeat>& told, T Heartbeat::*field) {
  if (told.empty() || told.size() != told.begin()->second.shard.count) return T{};
  T least = told.begin()->second.*field;
  for (const auto& [shard, heartbeat] : told) least = std::min(least, heartbeat.*field);
  return least;
}

bool CarriesWork(const Frame& frame) {
  const auto is_beat = [](const GroupMessage& each) {
    return std::holds_alternative<raft::Beat>(each.message.body) ||
           std::holds_alternative<raft::BeatReply>(each.message.body);
  };
  return frame.reply_now || !frame.roll_calls.empty() || !frame.forwards.empty() ||
         !frame.replies.empty() || !frame.chunks.empty() ||
         !std::ranges::all_of(frame.raft, is_beat);
}

}  // namespace

Peers::Peers(Options options, Shard shard, const topology::Topology& topology, NodeId self,
             Instant now)
    : options_(options), shard_(shard), detector_(options.detector), beat_at_(now) {
  SetMembers(topology, self, now);
}

void Peers::SetMembers(const topology::Topology& topology, NodeId self, Instant now) {
  std::erase_if(peers_, [&](const auto& each) {
    if (topology.Find(each.first) != nullptr) return false;
    detector_.Remove(each.first);
    return true;
  });
  if (peers_.empty()) beat_at_ = now;  // Without peers, no heartbeat was due.
  for (const topology::Member& member : topology.members) {
    if (member.id == self) continue;
    peers_[member.id].name = member.card.name;
    detector_.Add(member.id, now);
  }
  pacer_.SetPeers(self, ids(),
                  topology.members.size() > options_.few_members &&
                      options_.heartbeat_interval <= heartbeat::kMaxPacedInterval);
}

void Peers::OnLinkUp(NodeId peer) {
  if (const auto it = peers_.find(peer); it != peers_.end()) it->second.linked = true;
}

void Peers::OnLinkDown(NodeId peer, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;
  if (IsReachable(peer)) it->second.lost_at = now;
  it->second.linked = false;
  pacer_.OnLinkChanged(peer, now);
  it->second.stamps.clear();
  for (auto& [shard, heartbeat] : it->second.told) {
    heartbeat.seen = 0;
    heartbeat.grant = {};
  }
}

void Peers::OnRefused(NodeId peer, Instant now) {
  detector_.Refused(peer, now);
}

bool Peers::OnFrame(NodeId peer, const Incarnation& incarnation,
                    const std::optional<Heartbeat>& heartbeat, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return false;
  const auto before = std::exchange(it->second.incarnation, incarnation);
  const bool is_restarted = before && *before != incarnation;
  // Forget the old run's heartbeats: if the peer now has fewer shards, some would stay forever.
  if (is_restarted) {
    it->second.told.clear();
    it->second.overtaken.clear();
  } else if (HeardAgo(peer, now) >= Context::kPause) {
    it->second.resumed_at = now;
  }
  detector_.Heard(peer, now);
  if (heartbeat) {
    detector_.PeerHeardUs(peer, heartbeat->heard_ago, now);
    NoteRoundTrip(peer, it->second, *heartbeat, now);
    it->second.told.insert_or_assign(heartbeat->shard.index, *heartbeat);
    // The heartbeats of a series of probes come too quickly to measure the silence of other shards.
    const bool is_extra = heartbeat->speed && heartbeat->speed->is_of_series;
    for (auto& [shard, heartbeats] : it->second.overtaken) heartbeats += is_extra ? 0 : 1;
    it->second.overtaken[heartbeat->shard.index] = 0;
    it->second.hears = heartbeat->hears;
    it->second.told_at = now;
    std::ranges::sort(it->second.hears);
    Confirm(peer, it->second.hears, now);
    NotePace(peer, *heartbeat, now);
    const size_t remembered =
        size_t{32} * (IsDividedAsHere(it->second) ? 1 : heartbeat->shard.count);
    if (heartbeat->sent != 0) it->second.stamps.emplace_back(heartbeat->sent, now);
    if (it->second.stamps.size() > remembered) it->second.stamps.pop_front();
  }
  return is_restarted;
}

// Passes a heartbeat to the pacer. With equal shard counts, two shards of the same index agree on
// their pause. Otherwise all shards of the peer hear this one, so the shortest of their grants
// holds.
void Peers::NotePace(NodeId peer, const Heartbeat& heartbeat, Instant now) {
  if (heartbeat.shard == shard_) pacer_.OnGrant(peer, heartbeat.grant, now);
  if (heartbeat.shard.count != shard_.count) {
    const Duration grant = LeastOfShards(peers_.at(peer).told, &Heartbeat::grant);
    pacer_.OnGrant(peer, grant, now, heartbeat.shard.index);
  }
  for (const NodeId missed : heartbeat.missed) pacer_.OnMissed(missed, now);
}

void Peers::OnTraffic(NodeId peer, const Frame& frame, Instant now) {
  if (!pacer_.is_enabled()) return;
  if (CarriesWork(frame)) pacer_.Watch(peer, now);
  if (!frame.raft.empty()) pacer_.OnSharedGroup(peer, now);
}

// Updates the round-trip estimate. The peer echoes a timestamp of ours; its age, minus the time
// that the peer held it, is one sample. A sample below the estimate replaces it. A higher one
// raises it only a little, because the cause may be a busy machine.
void Peers::NoteRoundTrip(NodeId id, Peer& peer, const Heartbeat& heartbeat, Instant now) {
  constexpr Duration kFarthest = std::chrono::seconds(1);
  const auto stamp = static_cast<uint64_t>(now.time_since_epoch().count());
  if (heartbeat.seen == 0 || heartbeat.seen > stamp || !heartbeat.seen_ago) return;
  const Duration since(stamp - heartbeat.seen);
  const Duration measured = std::clamp(since - *heartbeat.seen_ago, Duration::zero(), kFarthest);
  const Duration known = peer.round_trip.value_or(measured);
  peer.round_trip = measured < known ? measured : known + (measured - known) / 16;
  detector_.SetRoundTrip(id, *peer.round_trip);
}

Duration Peers::DistanceTo(NodeId peer) const {
  if (!IsReachable(peer)) return Duration::max();
  return peers_.at(peer).round_trip.value_or(Duration::max());
}

std::map<NodeId, Duration> Peers::RoundTrips() const {
  constexpr Duration kUnit = std::chrono::milliseconds(10);
  std::map<NodeId, Duration> far;
  for (const auto& [id, peer] : peers_) {
    const Duration rounded = peer.round_trip.value_or(Duration::zero()) / kUnit * kUnit;
    if (rounded > Duration::zero()) far.emplace(id, rounded);
  }
  return far;
}

// Tells the failure detector which peers `reporter` does not hear. `hears` lists the members that
// it does hear, without itself. A reporter that hears nobody is ignored, because the fault is
// probably its own.
void Peers::Confirm(NodeId reporter, const std::vector<NodeId>& hears, Instant now) {
  if (hears.empty()) return;
  for (const auto& [id, peer] : peers_) {
    const bool is_heard = id == reporter || std::ranges::binary_search(hears, id);
    if (!is_heard) detector_.Confirm(id, now);
  }
}

Peers::Changes Peers::Advance(Instant now) {
  Changes changes{.health = detector_.Advance(now), .log = {}};
  for (const heartbeat::HealthChange& change : changes.health) {
    const auto state = detector_.Describe(change.peer);
    LogLine line{LogLevel::kInfo, "heartbeat", "peer is heard again", {}};
    if (change.to == PeerHealth::kSuspect) {
      ++peers_.at(change.peer).suspicions;
      peers_.at(change.peer).lost_at = now;
      pacer_.Watch(change.peer, now);
      line.level = LogLevel::kWarn;
      line.message = fmt::format("peer suspected, {}", SuspicionName(*change.why));
    }
    line.fields.emplace_back("peer", peers_.at(change.peer).name);
    if (change.to == PeerHealth::kSuspect && state->heard_at) {
      line.fields.emplace_back("silent_ms", Milliseconds(SilenceOfPeer(*state, now)));
      line.fields.emplace_back("gap_ms", Milliseconds(state->average_gap));
    }
    changes.log.push_back(std::move(line));
  }
  return changes;
}

bool Peers::IsTimeToBeat(Instant now, bool awake) {
  const Duration early = awake ? options_.heartbeat_interval / 2 : Duration{};
  if (now + early < beat_at_) return false;
  beat_delay_ = peers_.empty() ? Duration::zero() : now - beat_at_;
  lateness_.Note(beat_delay_, now);
  beat_at_ = std::min(beat_at_, now) + options_.heartbeat_interval;
  // Do not make up for missed heartbeats: a burst would skew the peer's estimate of the interval.
  if (beat_at_ <= now) beat_at_ = now + options_.heartbeat_interval;
  return true;
}

std::optional<Duration> Peers::HeardAgo(NodeId peer, Instant now) const {
  const auto state = detector_.Describe(peer);
  if (!state || !state->heard_at) return std::nullopt;
  return SilenceOfPeer(*state, now);
}

uint32_t Peers::ShardsOf(NodeId peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.told.empty()) return 1;
  return found->second.told.begin()->second.shard.count;
}

bool Peers::IsFit(NodeId peer) const {
  const auto it = peers_.find(peer);
  if (it == peers_.end() || it->second.told.empty() || HasSilentShard(it->second)) return false;
  return std::ranges::none_of(
      it->second.told, [](const auto& each) { return each.second.draining || each.second.unfit; });
}

bool Peers::IsSlow(NodeId peer) const {
  const auto it = peers_.find(peer);
  return it != peers_.end() && std::ranges::any_of(it->second.told, [](const auto& each) {
           return each.second.load.slowness.has_value();
         });
}

bool Peers::IsOnlySlow(NodeId peer) const {
  if (!IsSlow(peer) || !IsReachable(peer) || HasSilentShard(peers_.at(peer))) return false;
  return std::ranges::all_of(peers_.at(peer).told, [](const auto& each) {
    return !each.second.unfit || (each.second.speed && each.second.speed->is_only_slow);
  });
}

// Counts heartbeats instead of time, so that a silence of the whole node or of its link does not
// count. One shard may pause its heartbeats, for an interval per member, while the others do not.
bool Peers::HasSilentShard(const Peer& peer) const {
  constexpr uint64_t kIntervals = 30;
  if (peer.overtaken.size() < 2) return false;
  const uint64_t intervals = kIntervals + (pacer_.is_enabled() ? peers_.size() : 0);
  const uint64_t most = intervals * (peer.overtaken.size() - 1);
  return std::ranges::any_of(peer.overtaken, [&](const auto& each) { return each.second > most; });
}

Fitness Peers::FitnessOf(NodeId peer, PartitionId partition) const {
  if (MayLead(peer)) return Fitness::kFit;
  if (IsOnlySlow(peer)) return Fitness::kOnSlowNode;
  if (!IsReachable(peer) || peers_.at(peer).told.empty()) return Fitness::kUnavailable;
  if (IsBroken(Rule::kFitnessOfNodesOnly)) return Fitness::kUnavailable;
  Fitness of_node = Fitness::kOnDamagedNode;
  for (const auto& [shard, told] : peers_.at(peer).told) {
    if (told.draining) return Fitness::kUnavailable;
    const Load& load = told.load;
    if (!load.damaged || load.disk_full || load.disk_stalled) of_node = Fitness::kOnUnfitNode;
  }
  return node::FitnessOf(SoundnessOf(peer, partition), of_node);
}

Soundness Peers::SoundnessOf(NodeId peer, PartitionId partition) const {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return Soundness::kSound;
  for (const auto& [shard, told] : it->second.told) {
    const auto found = told.load.damage.replicas.find(partition);
    if (found != told.load.damage.replicas.end()) return found->second;
  }
  return Soundness::kSound;
}

Duration Peers::LongestDiskDelay() const {
  Duration longest{};
  for (const auto& [id, peer] : peers_) {
    for (const auto& [shard, told] : peer.told) {
      if (told.disk_delay > longest && IsReachable(id)) longest = told.disk_delay;
    }
  }
  return longest;
}

Duration Peers::DataDelayOf(NodeId peer) const {
  Duration longest{};
  for (const auto& [shard, told] : peers_.at(peer).told) {
    if (told.load.disk_stalled) return Duration::max();
    longest = std::max(longest, told.data_delay);
  }
  return longest;
}

// All shards of a peer report the same disk, so any heartbeat will do.
std::optional<uint64_t> Peers::TakesUpTo(NodeId peer) const {
  const auto it = peers_.find(peer);
  if (it == peers_.end() || it->second.told.empty()) return std::nullopt;
  return it->second.told.begin()->second.takes_up_to;
}

bool Peers::IsDown(NodeId peer, Instant now) const {
  const auto state = detector_.Describe(peer);
  if (!state || state->health != PeerHealth::kSuspect) return false;
  return state->why == Suspicion::kRefused || now - state->since >= options_.down_after;
}

bool Peers::IsLongLost(NodeId peer, Instant now) const {
  const auto state = detector_.Describe(peer);
  return state && state->health == PeerHealth::kSuspect &&
         now - state->since >= options_.down_after;
}

raft::Lag Peers::OwnLag() const {
  raft::Lag lag;
  for (const auto& [id, peer] : peers_) {
    if (!peer.linked) continue;
    for (const auto& [shard, told] : peer.told) lag += told.lag;
  }
  return lag;
}

Weakened Peers::SumOfWeakened() const {
  Weakened sum;
  for (const auto& [id, peer] : peers_) {
    if (!IsReachable(id)) continue;
    for (const auto& [shard, told] : peer.told) sum += told.weakened;
  }
  return sum;
}

bool Peers::IsReachable(NodeId peer) const {
  const auto it = peers_.find(peer);
  return it != peers_.end() && it->second.linked && detector_.Of(peer) == PeerHealth::kAlive;
}

std::set<NodeId> Peers::Unreachable() const {
  std::set<NodeId> unreachable;
  for (const auto& [id, peer] : peers_) {
    if (!IsReachable(id)) unreachable.insert(id);
  }
  return unreachable;
}

std::vector<NodeId> Peers::Heard(Instant now) const {
  std::vector<NodeId> heard;
  for (const auto& [id, peer] : peers_) {
    if (peer.linked && detector_.IsHeard(id, now)) heard.push_back(id);
  }
  return heard;
}

// A report from before this node lost contact with `peer` is ignored: `peer` may have failed since.
bool Peers::IsReachableBy(NodeId by, NodeId peer) const {
  const auto lost = peers_.find(peer);
  if (lost == peers_.end() || !IsReachable(by)) return false;
  const Peer& reporter = peers_.at(by);
  return reporter.told_at > lost->second.lost_at &&
         std::ranges::find(reporter.hears, peer) != reporter.hears.end();
}

std::map<NodeId, Duration> Peers::Silences(Instant now) const {
  std::map<NodeId, Duration> silences;
  for (const auto& [id, peer] : peers_) {
    const auto state = detector_.Describe(id);
    if (!state || state->health == PeerHealth::kAlive) continue;
    silences.emplace(id, SilenceOfPeer(*state, now));
  }
  return silences;
}

std::string Peers::WhyUnreachable(NodeId peer) const {
  const auto state = detector_.Describe(peer);
  if (state && state->why) return std::string(SuspicionName(*state->why));
  return "not connected";
}

void Peers::Describe(NodeId peer, Instant now, NodeView& view) const {
  const auto it = peers_.find(peer);
  const auto state = detector_.Describe(peer);
  if (it == peers_.end() || !state) return;
  view.average_gap = state->average_gap;
  view.suspicions = it->second.suspicions;
  if (const auto& at = it->second.large_at) view.large_ago = now - *at;
  bool draining = false;
  for (const auto& [shard, told] : it->second.told) {
    const uint64_t keys = view.load ? view.load->keys : 0;
    const bool stalled = view.load && view.load->disk_stalled;
    if (view.load) view.load->locks.Add(told.load.locks);
    if (!view.load) view.load = told.load;
    view.load->damage.Add(told.load.damage);
    view.load->keys = keys + told.load.keys;
    view.load->largest = std::max(view.load->largest, told.load.largest);
    view.load->disk_stalled = stalled || told.load.disk_stalled;
    if (view.load->stall_cause.empty()) view.load->stall_cause = told.load.stall_cause;
    if (!view.load->slowness) view.load->slowness = told.load.slowness;
    const bool are_all_heard = it->second.told.size() == told.shard.count;
    view.load->standby_revision =
        are_all_heard ? std::min(view.load->standby_revision, told.load.standby_revision) : 0;
    draining = draining || told.draining;
  }
  if (view.load && HasSilentShard(it->second)) {
    view.load->disk_stalled = true;
    view.load->stall_cause = DescribeStall(Stall::kShard);
  }
  if (state->health == PeerHealth::kAlive && it->second.linked) {
    view.state = draining ? NodeState::kDraining : NodeState::kUp;
    return;
  }
  view.silent = SilenceOfPeer(*state, now);
  view.silent_reason = WhyUnreachable(peer);
  view.state = IsDown(peer, now) ? NodeState::kDown : NodeState::kSuspect;
}

void Peers::Stamp(NodeId peer, Instant led_since, Instant now, Heartbeat& heartbeat) const {
  heartbeat.sent = static_cast<uint64_t>(now.time_since_epoch().count());
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;
  const Peer& to = it->second;
  const bool divided_as_here = IsDividedAsHere(to);
  // A peer with another shard count gets no echo until it has reported that it hears some member.
  if (!divided_as_here && to.hears.empty()) return;
  // Every shard of such a peer gets the echo, so each must have been heard up to its time.
  const uint64_t heard_of_all = divided_as_here ? 0 : LeastOfShards(to.told, &Heartbeat::sent);
  for (const auto& [stamp, arrived] : to.stamps) {
    if (arrived <= led_since) heartbeat.settled = stamp;
    if (!divided_as_here && stamp > heard_of_all) continue;
    heartbeat.seen = stamp;
    heartbeat.seen_ago = now - arrived;
  }
}

// Whether `peer` has as many shards as this node. Only then does one of its shards hold the same
// groups as this shard, so that a heartbeat's timestamps hold for all of those groups.
bool Peers::IsDividedAsHere(const Peer& peer) const {
  return !peer.told.empty() && peer.told.begin()->second.shard.count == shard_.count;
}

Instant Peers::SeenBy(NodeId peer) const {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return Instant::min();
  if (!IsDividedAsHere(it->second)) {
    const uint64_t seen = LeastOfShards(it->second.told, &Heartbeat::seen);
    return seen != 0 ? Instant(Duration(seen)) : Instant::min();
  }
  const auto told = it->second.told.find(shard_.index);
  if (told == it->second.told.end() || told->second.seen == 0) return Instant::min();
  return Instant(Duration(told->second.seen));
}

// All shards of a node read the same clock, so the stamp of any of them will do.
uint64_t Peers::LatestStampOf(NodeId peer) const {
  uint64_t latest = 1;
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return latest;
  for (const auto& [shard, heartbeat] : it->second.told) latest = std::max(latest, heartbeat.sent);
  return latest;
}

bool Peers::MayPredateSilence(NodeId peer, uint64_t seen, Instant now) const {
  // During a rolling upgrade from 0.14.0, writes have no stamp, and their age is a guess.
  constexpr Duration kAgeWithoutStamp = std::chrono::milliseconds(100);
  const auto it = peers_.find(peer);
  const Instant earliest = seen != 0 ? Instant(Duration(seen)) : now - kAgeWithoutStamp;
  return it != peers_.end() && earliest < it->second.resumed_at;
}

std::vector<NodeId> Peers::ids() const {
  std::vector<NodeId> ids;
  for (const auto& [id, peer] : peers_) ids.push_back(id);
  return ids;
}

Instant Peers::NextWakeAt() const {
  if (peers_.empty()) return Instant::max();
  return std::min({beat_at_, detector_.NextChangeAt(), pacer_.NextUrgentAt()});
}

}  // namespace kvd::node
