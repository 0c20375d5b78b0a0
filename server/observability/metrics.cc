#include "server/observability/metrics.h"

#include <algorithm>

namespace kvd::observability {

void Histogram::Observe(Duration took) {
  counts_[Durations::BucketOf(took)].Add();
  sum_ns_.fetch_add(DurationSum(std::max(took, Duration::zero())).count(),
                    std::memory_order_relaxed);
}

Durations Histogram::value() const {
  Durations value;
  std::ranges::transform(counts_, value.counts.begin(), &Counter::value);
  value.sum = DurationSum(sum_ns_.load(std::memory_order_relaxed));
  return value;
}

}  // namespace kvd::observability
