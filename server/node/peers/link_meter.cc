#include "server/node/peers/link_meter.h"

#include <chrono>
#include <utility>
#include <variant>

namespace kvd::node {
namespace {

// A heartbeat has waited in a queue if its round trip exceeds the shortest one by this much.
constexpr Duration kQueuedFrom = std::chrono::milliseconds(3);

// While a peer holds a timestamp for this long, its clock hardly drifts from ours.
constexpr Duration kTrustedHold = std::chrono::milliseconds(100);

// After one or two such windows, a longer route counts as the normal one.
constexpr Duration kRoundTripWindow = std::chrono::minutes(10);

constexpr Duration kBetweenProbes = std::chrono::milliseconds(800);
constexpr Duration kBetweenProbesForPeers = std::chrono::milliseconds(1500);
constexpr Duration kProbeRemembered = std::chrono::milliseconds(3500);
constexpr size_t kPeersAskedToProbe = 4;

constexpr uint32_t kProbesInSeries = 32;
constexpr Duration kLongestSeries = std::chrono::seconds(2);

uint64_t DataBytesInFrame(const Frame& frame) {
  uint64_t bytes = 0;
  for (const GroupMessage& each : frame.raft) {
    const auto* append = std::get_if<raft::AppendRequest>(&each.message.body);
    if (append == nullptr) continue;
    for (const storage::LogEntry& entry : append->entries) bytes += entry.payload.size();
  }
  for (const SnapshotChunk& chunk : frame.chunks) bytes += chunk.bytes.size();
  for (const Forward& forward : frame.forwards) bytes += SizeOf(forward.operation);
  for (const ForwardReply& reply : frame.replies) bytes += DataBytesOf(reply.result);
  return bytes;
}

}  // namespace

void LinkMeter::OnFrame(NodeId peer, const Frame& frame) {
  const uint64_t bytes = DataBytesInFrame(frame);
  if (bytes > 0) links_[peer].received_bytes += bytes;
  const std::optional<Heartbeat>& heartbeat = frame.heartbeat;
  // A node of release 0.13.0 sends no report. It would not echo a probe, and so gets none.
  if (!heartbeat || !heartbeat->speed) return;
  if (!context_.shard.is_first() || !heartbeat->shard.is_first()) return;
  Link& link = links_[peer];
  NoteRoundTrip(link, *heartbeat);
  NoteProbes(peer, link, *heartbeat->speed);
}

// The time since this node made `timestamp`; nullopt if it cannot have made it.
std::optional<Duration> LinkMeter::AgeOf(uint64_t timestamp) const {
  const auto now = static_cast<uint64_t>(context_.now.time_since_epoch().count());
  if (timestamp == 0 || timestamp > now) return std::nullopt;
  return Duration(now - timestamp);
}

void LinkMeter::NoteRoundTrip(Link& link, const Heartbeat& heartbeat) const {
  const std::optional<Duration> age = AgeOf(heartbeat.seen);
  if (!age || !heartbeat.seen_ago) return;
  const Duration round_trip = std::max(*age - *heartbeat.seen_ago, Duration::zero());
  link.usual_round_trip = (7 * link.usual_round_trip.value_or(round_trip) + round_trip) / 8;
  // The peer's clock may run faster than ours. A timestamp that it has held through an outage then
  // gives too short a round trip, and the distance would count as slowness for a whole window.
  const Duration clock_error = std::max(*heartbeat.seen_ago - kTrustedHold, Duration::zero()) / 4;
  link.shortest = std::min(link.shortest, round_trip + clock_error);
  ++link.round_trips;
  if (round_trip - link.base() >= kQueuedFrom) ++link.queued_round_trips;
}

void LinkMeter::NoteProbes(NodeId peer, Link& link, const SpeedReport& report) {
  if (report.probe != 0) {
    link.probe_to_echo = report.probe;
    link.probe_arrived_at = context_.now;
    link.echoes_series = report.is_of_series;
    if (report.is_of_series) peers_->pacer().SendSoon(peer, context_.now);
  }
  const std::optional<Duration> age = AgeOf(report.echo);
  if (age && link.base() != Duration::max()) {
    NoteEcho(peer, link, std::max(*age - report.echo_held - link.base(), Duration::zero()));
  }
  if (!report.asks_for_probe || context_.now < may_probe_for_peer_at_) return;
  may_probe_for_peer_at_ = context_.now + kBetweenProbesForPeers;
  Probe(report.asks_for_series);
}

void LinkMeter::NoteEcho(NodeId peer, Link& link, Duration took) {
  if (series_ && series_->peer == peer) {
    const Duration better = std::min(took, std::exchange(series_->latest, took));
    const bool stays_slow = ++series_->echoes > 1 && better >= heartbeat::kRecoveredBelow;
    if (!stays_slow && series_->echoes < kProbesInSeries &&
        context_.now - series_->began_at < kLongestSeries) {
      link.is_probe_due = true;
      return peers_->pacer().SendSoon(peer, context_.now);
    }
    series_.reset();
    took = better;
  }
  probed_ = {.took = took, .round_trip = link.base(), .at = context_.now};
}

// The reachable peers that can echo a probe and are not slow, the quickest first.
std::vector<NodeId> LinkMeter::QuickestPeers() const {
  std::vector<NodeId> quickest;
  for (const auto& [id, link] : links_) {
    if (link.usual_round_trip && peers_->IsReachable(id) && !peers_->IsSlow(id)) {
      quickest.push_back(id);
    }
  }
  std::ranges::sort(quickest, {},
                    [this](NodeId id) { return std::pair(*links_.at(id).usual_round_trip, id); });
  return quickest;
}

void LinkMeter::Probe(bool is_series) {
  // A series that has lost a probe never ends by itself.
  if (series_ && context_.now - series_->began_at >= 2 * kLongestSeries) series_.reset();
  if (series_ || context_.now < may_probe_at_) return;
  const std::vector<NodeId> quickest = QuickestPeers();
  if (quickest.empty()) return;
  links_.at(quickest.front()).is_probe_due = true;
  may_probe_at_ = context_.now + kBetweenProbes;
  if (is_series) series_ = {.peer = quickest.front(), .began_at = context_.now};
}

void LinkMeter::AskPeersToProbe(bool is_series) {
  asks_for_series_ = is_series;
  std::vector<NodeId> asked = QuickestPeers();
  asked.resize(std::min(asked.size(), kPeersAskedToProbe));
  for (const NodeId peer : asked) links_.at(peer).is_asked_to_probe = true;
}

void LinkMeter::AddTo(NodeId peer, SpeedReport& report) {
  const auto found = links_.find(peer);
  if (found == links_.end()) return;
  Link& link = found->second;
  report.received_per_second = link.received_per_second;
  report.asks_for_probe = link.is_asked_to_probe;
  report.asks_for_series = link.is_asked_to_probe && asks_for_series_;
  if (std::exchange(link.is_probe_due, false)) {
    report.probe = static_cast<uint64_t>(context_.now.time_since_epoch().count());
    report.is_of_series = series_ && series_->peer == peer;
  }
  report.echo = std::exchange(link.probe_to_echo, 0);
  if (report.echo == 0) return;
  report.echo_held = context_.now - link.probe_arrived_at;
  report.is_of_series = report.is_of_series || link.echoes_series;
}

bool LinkMeter::EndPeriod(Duration length) {
  const bool ends_window = context_.now - window_began_at_ >= kRoundTripWindow;
  if (ends_window) window_began_at_ = context_.now;
  const auto length_ms = static_cast<uint64_t>(std::max<int64_t>(Milliseconds(length), 1));
  size_t measured = 0;
  size_t queued = 0;
  for (auto& [id, link] : links_) {
    if (link.round_trips > 0) ++measured;
    if (2 * link.queued_round_trips > link.round_trips) ++queued;
    link.round_trips = link.queued_round_trips = 0;
    // The average spans a few periods, because a large value arrives all at once.
    const uint64_t rate = std::exchange(link.received_bytes, 0) * 1000 / length_ms;
    link.received_per_second = (3 * link.received_per_second + rate) / 4;
    link.is_asked_to_probe = false;
    if (ends_window) link.shortest_before = std::exchange(link.shortest, Duration::max());
  }
  return measured > 0 && queued == measured;
}

std::optional<LinkMeter::Probed> LinkMeter::RecentProbe() const {
  return probed_ && context_.now - probed_->at < kProbeRemembered ? probed_ : std::nullopt;
}

// What this node has sent is taken from the receivers, because a full link drops frames. What the
// other shards of this node receive is estimated.
uint64_t LinkMeter::BytesPerSecond() const {
  uint64_t sent = 0;
  uint64_t received = 0;
  for (const auto& [id, link] : links_) {
    received += link.received_per_second * context_.shard.count;
    if (!peers_->IsReachable(id)) continue;
    for (const auto& [shard, heartbeat] : peers_->HeartbeatsOf(id)) {
      if (heartbeat.speed) sent += heartbeat.speed->received_per_second;
    }
  }
  return std::max(sent, received);
}

}  // namespace kvd::node
