#include "server/node/expiry/sweep_pace.h"

#include <algorithm>
#include <chrono>

namespace kvd::node {
namespace {

// Sweeps take one part in so many of the applier's time: at full pace, and when they yield fully.
constexpr int64_t kSweepShare = 4;
constexpr int64_t kYieldingSweepShare = 8;

// A sweep of so many entries is part of a mass expiry. That is urgent only on a full disk.
constexpr uint64_t kMassExpiryEntries = 64;
constexpr int64_t kYieldingMassExpiryShare = 64;

// Sweeps begin to yield at the first sum of delays in a window, and yield fully at the second.
constexpr Duration kDelayWindow = std::chrono::milliseconds(500);
constexpr Duration kDelayToYield = kDelayWindow / 10;
constexpr Duration kDelayToYieldFully = kDelayWindow / 5;

// A request also competes with sweeps for the CPU in the transport, where it is not timed.
constexpr Duration kMinRequestDelay = std::chrono::microseconds(300);

}  // namespace

// Latency beyond the cost of a sweep has other causes, such as a far peer or a lock.
void SweepPace::OnServed(Duration latency, Instant now) {
  AdvanceWindow(now);
  delay_ += std::max(std::min(latency, mean_cost_), kMinRequestDelay);
}

Duration SweepPace::OnSwept(Duration cost, uint64_t entries, Instant now) {
  AdvanceWindow(now);
  mean_cost_ += (cost - mean_cost_) / 8;
  owed_ -= std::min(owed_, entries);
  const Duration period = cost * kSweepShare;
  if (owed_ > 0) return period;
  const bool can_wait = entries >= kMassExpiryEntries && !lacks_space_;
  const int64_t share = can_wait ? kYieldingMassExpiryShare : kYieldingSweepShare;
  // The rate of sweeps falls linearly, from 1/kSweepShare to 1/share.
  return period * 100 * share / (100 * share - YieldPercent() * (share - kSweepShare));
}

void SweepPace::AdvanceWindow(Instant now) {
  if (now < window_ends_at_) return;
  previous_delay_ = now < window_ends_at_ + kDelayWindow ? delay_ : Duration::zero();
  delay_ = {};
  window_ends_at_ = now + kDelayWindow;
}

int64_t SweepPace::YieldPercent() const {
  const Duration excess = std::max(delay_, previous_delay_) * shards_ - kDelayToYield;
  return std::clamp<int64_t>(100 * excess / (kDelayToYieldFully - kDelayToYield), 0, 100);
}

}  // namespace kvd::node
