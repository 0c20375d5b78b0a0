#include "server/gateway/fair_limit.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace kvd::gateway {
namespace {

// Group commit alone doubles the latency of a write, so overload begins well above that.
constexpr double kOverloadFactor = 3;
constexpr double kOverloadExcessMs = 4;
constexpr int kOverloadIntervals = 4;

constexpr double kTargetFactor = 1.5;
constexpr double kNoiseMs = 0.1;

// Light requests tolerate a share of the mean gap between them, after kBusyGap is taken off. It is
// below 1, so that a client that is rare only because it waits for each answer gets ever faster.
constexpr double kToleratedShareOfGap = 0.5;
constexpr Duration kBusyGap = std::chrono::milliseconds(50);

// The mean is of the gaps within this time, which spans two bursts that are a second apart.
constexpr Duration kGapWindow = std::chrono::milliseconds(1200);

// How far the limit moves in one interval.
constexpr double kMaxGrowth = 1.25;
constexpr double kMaxShrinkage = 0.5;

double FractionalMs(Duration time) {
  return std::chrono::duration<double, std::milli>(time).count();
}

}  // namespace

uint64_t FairLimit::ScaledLimit(uint64_t cost, double factor) const {
  return std::max(floor_, static_cast<uint64_t>(static_cast<double>(cost) * factor));
}

double FairLimit::Latency::TakeMeanMs() {
  return std::exp(std::exchange(sum_of_logs, 0) / static_cast<double>(std::exchange(count, 0)));
}

// It rises slowly, because a stall or the load of other nodes delays operations too.
void FairLimit::Latency::UpdateBaseline(double mean_ms) {
  if (baseline_ms == 0) baseline_ms = mean_ms;
  baseline_ms +=
      std::min(mean_ms - baseline_ms, 2 * baseline_ms) / (mean_ms < baseline_ms ? 2 : 16);
}

void FairLimit::OnAnswered(bool writes, Duration took, uint64_t count) {
  const double ms = std::max(FractionalMs(took), kNoiseMs);
  Latency& latency = latencies_[writes ? 1 : 0];
  latency.sum_of_logs += std::log(ms) * static_cast<double>(count);
  latency.count += count;
}

void FairLimit::OnLightRequests(uint64_t count, uint64_t highest_cost, Instant now) {
  for (uint64_t i = 0; i < std::min(count, kMeasuredGaps); ++i) light_requests_.push_back(now);
  while (light_requests_.size() > kMeasuredGaps + 1 || now - light_requests_.front() > kGapWindow) {
    light_requests_.pop_front();
  }
  if (limit_ || slow_intervals_ < kOverloadIntervals) return;
  const double tolerated_ms = ToleratedDelayMs();
  if (delay_ms_ <= tolerated_ms) return;
  limit_ = ScaledLimit(highest_cost, tolerated_ms / delay_ms_);
  waiting_at_ = now;
}

void FairLimit::ForgetLightRequests() {
  light_requests_.clear();
  limit_.reset();
}

double FairLimit::ToleratedDelayMs() const {
  const auto gaps = std::ssize(light_requests_) - 1;
  const Duration gap =
      gaps > 0 ? (light_requests_.back() - light_requests_.front()) / gaps : kLinger;
  return kToleratedShareOfGap * FractionalMs(std::clamp(gap, kBusyGap, kLinger) - kBusyGap);
}

void FairLimit::EndInterval(Instant now) {
  const bool is_calm = !std::exchange(is_above_floor_, false);
  const double tolerated_ms = ToleratedDelayMs();
  // A long queue shows a change of the limit only after several intervals. Full steps would swing.
  const double gain = FractionalMs(kInterval) / (FractionalMs(kInterval) + 2 * tolerated_ms);
  if (latencies_[0].count + latencies_[1].count > 0) delay_ms_ = 0;
  bool is_slow = false;
  double factor = kMaxGrowth;
  for (Latency& latency : latencies_) {
    if (latency.count == 0) continue;
    const double mean_ms = latency.TakeMeanMs();
    if (is_calm) latency.UpdateBaseline(mean_ms);
    const double baseline_ms = latency.baseline_ms;
    is_slow |= mean_ms > std::max(kOverloadFactor * baseline_ms, baseline_ms + kOverloadExcessMs);
    delay_ms_ = std::max(delay_ms_, mean_ms - baseline_ms);
    const double target_ms = std::max(kTargetFactor * baseline_ms, baseline_ms + tolerated_ms);
    factor = std::min(factor, std::pow(target_ms / mean_ms, gain));
  }
  if (limit_) return Adjust(std::max(factor, kMaxShrinkage), now);
  const int step = is_slow && !is_calm ? 1 : -1;
  slow_intervals_ = std::clamp(slow_intervals_ + step, 0, 2 * kOverloadIntervals);
}

void FairLimit::Adjust(double factor, Instant now) {
  if (now - waiting_at_ > kLinger) slow_intervals_ = 0;
  // A light client has not left while its request is still in the queue, or it pauses as usual.
  const double silent_ms =
      FractionalMs(now - light_requests_.back()) - delay_ms_ - ToleratedDelayMs();
  if (slow_intervals_ == 0 || silent_ms > FractionalMs(kLinger)) return limit_.reset();
  limit_ = ScaledLimit(*limit_, factor);
}

}  // namespace kvd::gateway
