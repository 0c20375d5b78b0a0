#include "server/observability/metrics.h"

#include <algorithm>

namespace kvd::observability {

Durations Histogram::value() const {
  Durations value;
  std::ranges::transform(counts_, value.counts.begin(), &Counter::value);
  value.sum = DurationSum(sum_ns_.load(std::memory_order_relaxed));
  return value;
}

}  // namespace kvd::observability
