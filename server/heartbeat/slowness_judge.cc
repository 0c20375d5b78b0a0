#include "server/heartbeat/slowness_judge.h"

#include <algorithm>

namespace kvd::heartbeat {
namespace {

constexpr Duration kLeastSlowTime = std::chrono::milliseconds(50);
constexpr int kSlowFactor = 4;
constexpr size_t kLeastWitnesses = 2;  // One quick peer may be the exception.

constexpr int kPointsToStepBack = 8;
constexpr int kPointsToStayBack = 3;  // A stray bad period does not prolong the wait.
constexpr int kPointsOfGoodPeriod = 2;
constexpr Duration kPointsRemembered = std::chrono::minutes(1);

struct Comparison {
  enum class Result : uint8_t {
    kUnknown,     // Nothing was measured, or the machine was too busy to tell.
    kGood,        // The time is short, or no worse than that of the peers.
    kUncompared,  // The time is long, but too few peers have measured theirs.
    kBad,
  };

  Result result = Result::kUnknown;
  Duration own{};
  Duration of_peers{};  // With kBad, the median time of the quick peers.
};

// The part of a node's own time that a busy machine or the amount of its writes explains.
Duration ExcusedTime(bool is_link, const SlownessJudge::Period& period) {
  constexpr uint64_t kBytesPerMillisecond = 100'000;  // A sound disk writes at least so much.
  const uint64_t writing_ms = is_link ? 0 : period.bytes_per_second / kBytesPerMillisecond;
  return 2 * period.late + std::chrono::milliseconds(std::min<uint64_t>(writing_ms, 60'000));
}

// It takes more to become slow than to stay slow, so that a node near the limit does not flap.
Comparison CompareWithPeers(bool is_link, bool is_known_slow, const SlownessJudge::Period& period) {
  using enum Comparison::Result;
  const auto time = is_link ? &Speed::probe : &Speed::log_write;
  const Duration least = is_known_slow ? kRecoveredBelow : kLeastSlowTime;
  const int factor = is_known_slow ? kSlowFactor / 2 : kSlowFactor;
  const std::optional<Duration> own = period.own.*time;
  if (!own) return {.result = kUnknown};
  if (*own < least) return {.result = kGood};
  const Duration unexcused = is_known_slow ? *own : *own - ExcusedTime(is_link, period);
  if (unexcused < least) return {.result = kUnknown};

  size_t measured = 0;
  std::vector<Duration> quick;
  for (const SlownessJudge::Peer& peer : period.peers) {
    const std::optional<Duration> its = peer.speed.*time;
    if (!its) continue;
    ++measured;
    if (!peer.is_slow && factor * *its <= unexcused) quick.push_back(*its);
  }
  if (measured < kLeastWitnesses) return {.result = quick.size() == measured ? kUncompared : kGood};
  if (2 * quick.size() <= measured + 1) return {.result = kGood};
  std::ranges::sort(quick);
  return {.result = kBad, .own = *own, .of_peers = quick[quick.size() / 2]};
}

// Whether a link whose probe takes `probe` has ample room for this traffic. If it has not, the
// load is the trouble, and would only move on with the partitions.
bool HasRoomFor(uint64_t bytes_per_second, Duration probe) {
  const auto milliseconds = static_cast<uint64_t>(probe / std::chrono::milliseconds(1));
  return kSlowFactor * bytes_per_second * milliseconds <= 2 * kProbeBytes * 1000;
}

// Whether this node and the slow peers are a minority. A node that is slow already counts only the
// peers with lower ids, so that not all withdraw at once.
bool IsInMinority(const SlownessJudge::Period& period, bool is_slow_already) {
  const auto others = std::ranges::count_if(period.peers, [&](const SlownessJudge::Peer& peer) {
    return peer.is_slow && (!is_slow_already || peer.id < period.self);
  });
  return 2 * (static_cast<size_t>(others) + 1) < period.members;
}

}  // namespace

void SlownessJudge::Judge(const Period& period, Instant now) {
  JudgePart(Slowness::Part::kDisk, period, now);
  JudgePart(Slowness::Part::kLink, period, now);
  if (!verdict_) return;
  const bool is_swamped = period.is_behind || period.peers.empty();
  if (verdict_->part == Slowness::Part::kLink && is_swamped) last_bad_at_ = now;
  if (now - last_bad_at_ < wait_ && IsInMinority(period, /*is_slow_already=*/true)) return;
  verdict_.reset();
  recovered_at_ = now;
  disk_ = link_ = {};
}

void SlownessJudge::JudgePart(Slowness::Part part, const Period& period, Instant now) {
  using enum Comparison::Result;
  const bool is_link = part == Slowness::Part::kLink;
  Score& score = is_link ? link_ : disk_;
  if (now - score.changed_at >= kPointsRemembered) score.points = 0;

  const bool is_known_slow = verdict_ && verdict_->part == part;
  auto [result, own, of_peers] = CompareWithPeers(is_link, is_known_slow, period);
  if (result == kBad && is_link && !is_known_slow &&
      !HasRoomFor(period.bytes_per_second, of_peers)) {
    result = kGood;
  }
  // A slow node does not take its partitions back just because a peer restarts.
  if (result == kUnknown || (result == kUncompared && !is_known_slow)) return;

  const int change = result == kGood ? -kPointsOfGoodPeriod : 1;
  score = {.points = std::clamp(score.points + change, 0, kPointsToStepBack), .changed_at = now};
  if (result == kGood) return;
  if (is_known_slow && score.points >= kPointsToStayBack) last_bad_at_ = now;
  if (is_known_slow || score.points < kPointsToStepBack) return;

  // If the other part was slow first, this one takes its place once that has recovered.
  if (verdict_ && (is_link ? disk_ : link_).points >= kPointsToStayBack) {
    last_bad_at_ = now;
  } else if (verdict_ || IsInMinority(period, /*is_slow_already=*/false)) {
    using std::chrono::microseconds;
    StepBack({part, duration_cast<microseconds>(own), duration_cast<microseconds>(of_peers)}, now);
  }
}

void SlownessJudge::StepBack(const Slowness& why, Instant now) {
  if (!verdict_) {
    const bool is_relapse = recovered_at_ && now - *recovered_at_ < kLongestWait;
    wait_ = is_relapse ? std::min(2 * wait_, kLongestWait) : kFirstWait;
  }
  verdict_ = why;
  last_bad_at_ = now;
}

}  // namespace kvd::heartbeat
