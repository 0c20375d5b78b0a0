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

// How far the limit moves in one interval.
constexpr double kMaxGrowth = 1.25;
constexpr double kMaxShrinkage = 0.5;

}  // namespace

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
  const double ms = std::max(std::chrono::duration<double, std::milli>(took).count(), kNoiseMs);
  Latency& latency = latencies_[writes ? 1 : 0];
  latency.sum_of_logs += std::log(ms) * static_cast<double>(count);
  latency.count += count;
}

void FairLimit::OnLightClient(Instant now) {
  light_client_at_ = now;
  if (limit_ || slow_intervals_ < kOverloadIntervals) return;
  limit_ = kFloor;
  waiting_at_ = now;
}

void FairLimit::EndInterval(Instant now) {
  const bool is_calm = !std::exchange(is_above_floor_, false);
  bool is_slow = false;
  double factor = kMaxGrowth;
  for (Latency& latency : latencies_) {
    if (latency.count == 0) continue;
    const double mean_ms = latency.TakeMeanMs();
    if (is_calm) latency.UpdateBaseline(mean_ms);
    const double baseline_ms = latency.baseline_ms;
    is_slow |= mean_ms > std::max(kOverloadFactor * baseline_ms, baseline_ms + kOverloadExcessMs);
    factor = std::min(factor, kTargetFactor * baseline_ms / mean_ms);
  }
  if (limit_) return Adjust(std::max(factor, kMaxShrinkage), now);
  const int step = is_slow && !is_calm ? 1 : -1;
  slow_intervals_ = std::clamp(slow_intervals_ + step, 0, 2 * kOverloadIntervals);
}

void FairLimit::Adjust(double factor, Instant now) {
  if (now - waiting_at_ > kLinger) slow_intervals_ = 0;
  if (slow_intervals_ == 0 || now - light_client_at_ > kLinger) return limit_.reset();
  limit_ = std::max(kFloor, static_cast<uint64_t>(static_cast<double>(*limit_) * factor));
}

}  // namespace kvd::gateway
