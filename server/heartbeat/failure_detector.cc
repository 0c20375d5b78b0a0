#include "server/heartbeat/failure_detector.h"

#include <algorithm>

#include "common/check.h"

namespace kvd::heartbeat {

std::string_view SuspicionName(Suspicion suspicion) {
  switch (suspicion) {
    case Suspicion::kSilent:
      return "silent";
    case Suspicion::kRefused:
      return "connection refused";
    case Suspicion::kDoesNotHearUs:
      return "does not hear us";
  }
  KVD_UNREACHABLE("a suspicion of no known kind");
}

FailureDetector::FailureDetector(Options options) : options_(options) {
  KVD_CHECK(options.gaps > 0, "the timeout must last at least one gap");
  KVD_CHECK(options.floor > Duration::zero(), "a floor of nothing suspects everyone");
  KVD_CHECK(options.ceiling > options.floor, "the ceiling of the timeout must exceed its floor");
  KVD_CHECK(options.max_doubt >= Duration::zero(), "doubt cannot end before it starts");
}

void FailureDetector::Add(NodeId peer, Instant now) {
  const auto [it, added] = peers_.try_emplace(peer);
  if (!added) return;
  it->second.state.since = now;
  it->second.state.average_gap = options_.floor / options_.gaps;
  it->second.silent_at = now + options_.connecting + options_.ceiling;
  it->second.heard_us_at = now;
  it->second.wake_at = it->second.silent_at;
  agenda_.emplace(it->second.wake_at, peer);
}

void FailureDetector::Remove(NodeId peer) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;
  agenda_.erase({it->second.wake_at, peer});
  doubted_.erase(peer);
  peers_.erase(it);
}

void FailureDetector::Heard(NodeId peer, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;

  std::optional<Instant>& heard_at = it->second.state.heard_at;
  if (heard_at) {
    KVD_CHECK(now >= *heard_at, "the frames of a peer come in the order of time");
    // Cap the gap between frames, so that an outage does not lengthen the peer's timeout.
    const Duration gap = std::min(now - *heard_at, options_.ceiling);
    Duration& average = it->second.state.average_gap;
    if (it->second.state.excused == Duration::zero()) average = (4 * average + gap) / 5;
  } else {
    it->second.heard_us_at = now;
  }
  heard_at = now;
  it->second.state.excused = it->second.pause;
  it->second.silent_at = now + it->second.pause + TimeoutOf(it->second);
  it->second.refused = false;
  it->second.confirmed = false;
  Reschedule(it, now);
}

void FailureDetector::SetRoundTrip(NodeId peer, Duration round_trip) {
  const auto it = peers_.find(peer);
  if (it != peers_.end()) it->second.state.round_trip = round_trip;
}

void FailureDetector::SetPause(NodeId peer, Duration pause, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;
  it->second.pause = pause;
  EndPauseBy(it, now + pause, now);
}

void FailureDetector::Missed(NodeId peer, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;
  // Halving the timeout must not halve its round trip: a request and its reply need all of it.
  EndPauseBy(it, now - (TimeoutOf(it->second) - it->second.state.round_trip) / 2, now);
}

void FailureDetector::EndPauseBy(Peers::iterator it, Instant end, Instant now) {
  PeerState& state = it->second.state;
  if (!state.heard_at) return;
  const Duration excused = std::max(end - *state.heard_at, Duration::zero());
  if (excused >= state.excused) return;
  it->second.silent_at -= state.excused - excused;
  state.excused = excused;
  Reschedule(it, now);
}

Instant FailureDetector::OverdueAt(NodeId peer) const {
  const auto it = peers_.find(peer);
  if (it == peers_.end() || !it->second.state.heard_at) return Instant::max();
  return it->second.silent_at - TimeoutOf(it->second) / 2;
}

void FailureDetector::PeerHeardUs(NodeId peer, std::optional<Duration> ago, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;

  Peer& state = it->second;
  // Compare as durations: `ago` comes from the network, and could overflow an instant.
  if (ago && *ago < now - state.heard_us_at) {
    state.heard_us_at = now - std::max(*ago, Duration::zero());
  }
  state.heard_us_before = now - state.heard_us_at;
  Reschedule(it, now);
}

void FailureDetector::Refused(NodeId peer, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return;
  it->second.refused = true;
  Reschedule(it, now);
}

void FailureDetector::Confirm(NodeId peer, Instant now) {
  const auto it = peers_.find(peer);
  if (it == peers_.end() || !Evidence(it->second, now)) return;
  it->second.confirmed = true;
  if (doubted_.contains(peer)) WakeAt(it, now);
}

void FailureDetector::LoopWasLate(Duration by, Instant now) {
  if (by <= options_.on_time) return;
  late_until_ = std::max(late_until_, now + std::min(by, options_.max_doubt / 2) * 2);
}

std::vector<HealthChange> FailureDetector::Advance(Instant now) {
  const Instant asked_for = NextChangeAt();
  if (now < asked_for) return {};
  LoopWasLate(now - asked_for, now);

  most_silent_ = MostFellSilentTogether(now);
  reconsider_at_ = Instant::max();
  if (!most_silent_) {
    for (const auto& [peer, since] : doubted_) WakeAt(peers_.find(peer), now);
  }

  std::vector<HealthChange> changes;
  while (!agenda_.empty() && agenda_.begin()->first <= now) {
    const auto change = Grade(peers_.find(agenda_.begin()->second), now);
    if (change) changes.push_back(*change);
  }
  std::sort(changes.begin(), changes.end(),
            [](const HealthChange& a, const HealthChange& b) { return a.peer < b.peer; });
  return changes;
}

PeerHealth FailureDetector::Of(NodeId peer) const {
  const auto it = peers_.find(peer);
  return it == peers_.end() ? PeerHealth::kSuspect : it->second.state.health;
}

bool FailureDetector::IsHeard(NodeId peer, Instant now) const {
  const auto it = peers_.find(peer);
  return it != peers_.end() && it->second.state.health == PeerHealth::kAlive &&
         !Evidence(it->second, now);
}

std::optional<PeerState> FailureDetector::Describe(NodeId peer) const {
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return std::nullopt;
  return it->second.state;
}

Instant FailureDetector::NextChangeAt() const {
  if (agenda_.empty()) return reconsider_at_;
  return std::min(agenda_.begin()->first, reconsider_at_);
}

Duration FailureDetector::TimeoutOf(const Peer& peer) const {
  return std::clamp(options_.gaps * peer.state.average_gap, options_.floor, options_.ceiling) +
         peer.state.round_trip;
}

std::optional<Suspicion> FailureDetector::Evidence(const Peer& peer, Instant now) const {
  if (peer.refused) return Suspicion::kRefused;
  if (now >= peer.silent_at) return Suspicion::kSilent;
  if (peer.heard_us_before > Ceiling(peer)) return Suspicion::kDoesNotHearUs;
  return std::nullopt;
}

// A peer counts as silent after half its timeout, because peers that stopped together have slightly
// different timeouts. At least two peers must be silent. Peers that were never heard, and peers in
// a granted pause, are not counted at all.
bool FailureDetector::MostFellSilentTogether(Instant now) const {
  size_t talking = 0;
  size_t fading = 0;
  for (const auto& [id, peer] : peers_) {
    if (peer.state.health == PeerHealth::kSuspect || peer.refused || !peer.state.heard_at) continue;
    const bool silent = now - *peer.state.heard_at - peer.state.excused > TimeoutOf(peer) / 2;
    const bool deaf = peer.heard_us_before > Ceiling(peer) / 2;
    if (silent || deaf) ++fading;
    if (silent || deaf || peer.state.excused == Duration::zero()) ++talking;
  }
  return fading >= 2 && 2 * fading > talking;
}

// Returns when the delay before suspecting `peer` ends, or nullopt if there is no delay. It starts
// when the evidence is first noticed, so a process that was just resumed gets the full delay.
std::optional<Instant> FailureDetector::DoubtedUntil(NodeId peer, Suspicion why, Instant now) {
  if (why == Suspicion::kRefused || peers_.at(peer).confirmed) return std::nullopt;
  const auto doubted = doubted_.find(peer);
  const Instant since = doubted == doubted_.end() ? now : doubted->second;
  const Instant latest = since + options_.max_doubt;
  const Instant until = most_silent_ ? latest : std::min(latest, late_until_);
  if (until <= now) return std::nullopt;
  doubted_.emplace(peer, since);
  return until;
}

std::optional<HealthChange> FailureDetector::Grade(Peers::iterator it, Instant now) {
  const NodeId peer = it->first;
  PeerState& state = it->second.state;
  const auto evidence = Evidence(it->second, now);
  const PeerHealth to = evidence ? PeerHealth::kSuspect : PeerHealth::kAlive;

  if (to == PeerHealth::kSuspect && state.health == PeerHealth::kAlive) {
    if (const auto until = DoubtedUntil(peer, *evidence, now)) {
      WakeAt(it, *until);
      return std::nullopt;
    }
  }
  doubted_.erase(peer);
  WakeAt(it, to == PeerHealth::kSuspect ? Instant::max() : it->second.silent_at);
  if (to == state.health) return std::nullopt;

  state.health = to;
  state.why = evidence;
  state.since = now;
  return HealthChange{.peer = peer, .to = to, .why = evidence};
}

// Decides when Advance() next checks the peer, after new evidence about it. That is now if its
// health may change, and otherwise when its timeout ends.
void FailureDetector::Reschedule(Peers::iterator it, Instant now) {
  if (most_silent_ && !doubted_.empty()) reconsider_at_ = std::min(reconsider_at_, now);

  const auto evidence = Evidence(it->second, now);
  const bool suspected = it->second.state.health == PeerHealth::kSuspect;
  if (!evidence) {
    doubted_.erase(it->first);
    WakeAt(it, suspected ? now : it->second.silent_at);
  } else if (suspected) {
    WakeAt(it, Instant::max());
  } else if (*evidence == Suspicion::kRefused || !doubted_.contains(it->first)) {
    WakeAt(it, now);
  }
}

void FailureDetector::WakeAt(Peers::iterator it, Instant at) {
  if (it->second.wake_at == at) return;
  auto entry = agenda_.extract({it->second.wake_at, it->first});
  entry.value().first = at;
  agenda_.insert(std::move(entry));
  it->second.wake_at = at;
}

}  // namespace kvd::heartbeat
