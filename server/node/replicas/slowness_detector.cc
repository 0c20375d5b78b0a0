#include "server/node/replicas/slowness_detector.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace kvd::node {
namespace {

using heartbeat::SlownessJudge;

// A measurement or a verdict is repeated once per period, and is trusted for this long.
constexpr Duration kSpeedRemembered = 3 * SlownessJudge::kPeriod;

// A node that comes back needs this long to hear from the owners how far behind it is.
constexpr Duration kLagKnownAfter = std::chrono::seconds(3);

// A queue is not caused by the data for peers if less than this flows.
constexpr uint64_t kLeastBytesPerSecond = 8U << 10U;

constexpr Duration kProbeCongestedEvery = std::chrono::seconds(6);
constexpr Duration kProbeEachPeriodFor = std::chrono::seconds(20);  // A verdict needs about 8 s.
constexpr Duration kProbeSlowEvery = std::chrono::seconds(4);
constexpr Duration kCompareSlowLinkEvery = std::chrono::minutes(1);

// TCP widens its window step by step, so on a long route a probe and its echo need several round
// trips, however fast the link is.
constexpr int kRoundTripsOfSlowStart = 4;

bool IsReceivingBacklog(const Load& load) {
  return load.lag.snapshots > 0 ||
         (load.lag.bytes > kInFlightBytes && load.catch_up_bytes_per_second > 0);
}

}  // namespace

void SlownessDetector::OnVerdictOfOtherShard(const Slowness& why) {
  of_other_shard_ = why;
  of_other_shard_until_ = context_.now + kSpeedRemembered;
}

void SlownessDetector::Examine(Duration late) {
  late_ = std::max(late_, late);
  if (context_.now - period_began_at_ < SlownessJudge::kPeriod) return;
  EndPeriod();
  period_began_at_ = context_.now;
  quickest_write_ = Duration::max();
  late_ = {};
  if (context_.now >= of_other_shard_until_) of_other_shard_.reset();
  if (judge_.verdict()) outbox_.TellShards(*judge_.verdict());
  LogChange();
}

void SlownessDetector::EndPeriod() {
  const Instant now = context_.now;
  const bool is_queued = links_.EndPeriod(now - period_began_at_);
  const raft::Lag lag = peers_->OwnLag();
  NoteCatchingUp(lag);
  SlownessJudge::Period period{.self = context_.self,
                               .members = context_.topology->members.size(),
                               .peers = SpeedsOfPeers(),
                               .late = late_,
                               .bytes_per_second = links_.BytesPerSecond(),
                               .is_behind = !IsCaughtUp(lag)};

  if (quickest_write_ != Duration::max()) {
    reported_write_ = quickest_write_;
    reported_write_until_ = now + kSpeedRemembered;
    const bool copies_much = lag.snapshots > 0 || (!has_caught_up_ && lag.bytes > kInFlightBytes);
    if (!copies_much || judge_.verdict()) period.own.log_write = quickest_write_;
  }

  const bool judges_link = context_.shard.is_first() && (IsLinkSlow() || !IsCatchUpRunning(lag));
  // Once the link is slow, each probe counts only once, so that a stray one prolongs nothing.
  const auto probe = links_.RecentProbe();
  if (judges_link && probe && (!IsLinkSlow() || probe->at > period_began_at_)) {
    period.own.probe = probe->took - kRoundTripsOfSlowStart * probe->round_trip;
  }
  judge_.Judge(period, now);
  if (judges_link) ProbeIfDue(is_queued && period.bytes_per_second >= kLeastBytesPerSecond);
}

void SlownessDetector::NoteCatchingUp(const raft::Lag& lag) {
  const bool is_cut_off = peers_->Unreachable().size() + 1 >= context_.topology->members.size();
  if (is_cut_off || late_ >= SlownessJudge::kPeriod) {
    absent_at_ = context_.now;
    has_caught_up_ = false;
  } else if (context_.now - absent_at_ >= kLagKnownAfter && IsCaughtUp(lag)) {
    has_caught_up_ = true;
  }
}

// Whether any member copies data that it has missed. That fills the links of the senders too.
bool SlownessDetector::IsCatchUpRunning(const raft::Lag& own_lag) const {
  if (!has_caught_up_ || own_lag.snapshots > 0) return true;
  return std::ranges::any_of(context_.topology->members, [this](const topology::Member& member) {
    if (member.id != context_.self && !peers_->IsReachable(member.id)) return false;
    if (member.state == topology::MemberState::kJoining) return true;
    if (member.id == context_.self) return false;
    return std::ranges::any_of(peers_->HeartbeatsOf(member.id), [](const auto& each) {
      return IsReceivingBacklog(each.second.load);
    });
  });
}

// Of the times of a peer's shards the longest counts, which is the cautious choice.
std::vector<SlownessJudge::Peer> SlownessDetector::SpeedsOfPeers() const {
  std::vector<SlownessJudge::Peer> speeds;
  for (const NodeId id : peers_->ids()) {
    if (!peers_->IsReachable(id)) continue;
    SlownessJudge::Peer peer{.id = id, .is_slow = peers_->IsSlow(id)};
    for (const auto& [shard, told] : peers_->HeartbeatsOf(id)) {
      if (!told.speed) continue;
      peer.speed.log_write = std::max(peer.speed.log_write, told.speed->measured.log_write);
      peer.speed.probe = std::max(peer.speed.probe, told.speed->measured.probe);
    }
    speeds.push_back(peer);
  }
  return speeds;
}

bool SlownessDetector::IsLinkSlow() const {
  return judge_.verdict() && judge_.verdict()->part == Slowness::Part::kLink;
}

void SlownessDetector::ProbeIfDue(bool is_congested) {
  if (!judge_.SuspectsLink()) unsuspected_at_ = context_.now;
  const Duration since = probed_at_ ? context_.now - *probed_at_ : Duration::max();
  const bool is_newly_suspected =
      judge_.SuspectsLink() && context_.now - unsuspected_at_ < kProbeEachPeriodFor;
  const bool is_due = IsLinkSlow()
                          ? since >= kProbeSlowEvery
                          : is_newly_suspected || (is_congested && since >= kProbeCongestedEvery);
  if (!is_due) return;
  probed_at_ = context_.now;
  const bool is_series = IsLinkSlow() || judge_.SuspectsLink();
  links_.Probe(is_series);
  // A series on a healthy link costs 2 MiB, and is only needed to notice that all links got slow.
  if (IsLinkSlow() && context_.now < compare_slow_link_at_) return;
  compare_slow_link_at_ = context_.now + kCompareSlowLinkEvery;
  links_.AskPeersToProbe(is_series);
}

SpeedReport SlownessDetector::ReportFor(NodeId peer) {
  SpeedReport report;
  if (context_.now < reported_write_until_) report.measured.log_write = reported_write_;
  if (const auto probe = links_.RecentProbe()) report.measured.probe = probe->took;
  links_.AddTo(peer, report);
  return report;
}

void SlownessDetector::LogChange() {
  const std::optional<Slowness>& why = verdict();
  if (std::exchange(is_logged_as_slow_, why.has_value()) == why.has_value()) return;
  if (!why) return outbox_.LogOnce({LogLevel::kInfo, "node", "this node is no longer slow", {}});
  outbox_.LogOnce(
      {LogLevel::kWarn,
       "node",
       fmt::format("the {0} of this node is much slower than those of its peers: "
                   "handing over the partitions owned here; check the {0}",
                   why->part_name()),
       {{"own_ms", Milliseconds(why->own)}, {"peers_ms", Milliseconds(why->of_peers)}}});
}

}  // namespace kvd::node
