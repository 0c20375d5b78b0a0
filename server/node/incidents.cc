#include "server/node/incidents.h"

#include <algorithm>
#include <chrono>

namespace kvd::node {
namespace {

constexpr uint32_t kReportedFromCount = 3;
constexpr Duration kSeriesRemembered = std::chrono::minutes(15);
constexpr Duration kLeastOngoing = std::chrono::seconds(15);

// The source of a state repeats it about once a second.
constexpr Duration kStateRemembered = std::chrono::seconds(5);

constexpr Duration kSnapshotLimitRemembered = std::chrono::minutes(1);

// A busy machine causes shorter pauses and suspicions, and now and then a few of this length.
constexpr Duration kShortestOutage = std::chrono::milliseconds(500);
constexpr Duration kReportedFromPaused = std::chrono::seconds(3);

// A node that resumes may need this long to notice the links that it has lost in its pause.
constexpr Duration kAftermathOfPause = std::chrono::seconds(2);

bool IsStateKind(Incident::Kind kind) {
  return kind > Incident::Kind::kBrokenLink;
}

Duration TimeToRemember(Incident::Kind kind) {
  if (kind == Incident::Kind::kSnapshotLimit) return kSnapshotLimitRemembered;
  return IsStateKind(kind) ? kStateRemembered : kSeriesRemembered;
}

}  // namespace

void Incidents::Note(const Incident& incident, Instant at, Duration paused) {
  std::erase_if(series_, [at](const Series& each) { return at >= each.forgotten_at; });
  const auto is_of_kind = [&](const Series& each) { return each.incident.kind == incident.kind; };
  auto series = std::ranges::find_if(series_, [&](const Series& each) {
    return is_of_kind(each) && each.incident.node == incident.node &&
           each.incident.detail == incident.detail;
  });
  if (series == series_.end()) {
    if (static_cast<size_t>(std::ranges::count_if(series_, is_of_kind)) == kMaxOfKind) return;
    series = series_.insert(series, {.incident = incident, .first_at = at, .last_at = at});
  }
  series->paused += paused;
  ++series->incident.count;
  series->last_at = at;
  series->forgotten_at = at + TimeToRemember(incident.kind);
}

void Incidents::OnBeat(Duration late_by, Instant now) {
  if (late_by < kShortestOutage) return;
  resumed_at_ = now;
  Note({.kind = Incident::Kind::kPause}, now, late_by);
}

void Incidents::OnLost(NodeId peer, bool is_closed, Instant now) {
  broken_from_.try_emplace(peer, is_closed ? now : now + kShortestOutage);
}

void Incidents::OnReached(NodeId peer, const std::string& name, Instant now) {
  const auto lost = broken_from_.extract(peer);
  if (!lost || now < lost.mapped() || lost.mapped() < resumed_at_ + kAftermathOfPause) return;
  Note({.kind = Incident::Kind::kBrokenLink, .node = name}, now);
}

void Incidents::SetDisplacedSnapshots(uint64_t total, Instant now) {
  if (total <= displaced_snapshots_) return;
  displaced_snapshots_ = total;
  Note({.kind = Incident::Kind::kSnapshotLimit}, now);
}

void Incidents::ForgetPeer(NodeId peer) {
  broken_from_.erase(peer);
  std::erase_if(series_, [](const Series& each) {
    return each.incident.kind == Incident::Kind::kDuplicateName;
  });
}

std::vector<Incident> Incidents::Report(Instant now) const {
  std::vector<Incident> report;
  for (const Series& series : series_) {
    if (now >= series.forgotten_at) continue;
    Incident incident = series.incident;
    incident.first_ago = now - series.first_at;
    incident.last_ago = now - series.last_at;
    incident.is_ongoing = true;
    if (!IsStateKind(incident.kind)) {
      if (incident.count < kReportedFromCount) continue;
      if (incident.kind == Incident::Kind::kPause && series.paused < kReportedFromPaused) continue;
      const Duration distance = (series.last_at - series.first_at) / (incident.count - 1);
      incident.is_ongoing = incident.last_ago < std::max(3 * distance, kLeastOngoing);
    }
    report.push_back(std::move(incident));
  }
  return report;
}

}  // namespace kvd::node
