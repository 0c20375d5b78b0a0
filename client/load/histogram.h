// A latency histogram with 128 buckets per power of two of nanoseconds, as in HdrHistogram
// (hdrhistogram.org). Latencies are accurate to 1/128 (0.8%). A histogram takes at most 34 KiB, and
// an empty one allocates nothing.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <vector>

#include "common/clock.h"

namespace kvd::load {

class LatencyHistogram {
 public:
  // About 18 minutes. Quantiles clamp longer latencies to this; max() does not.
  static constexpr Duration kLongest{(int64_t{1} << 40) - 1};

  // A negative latency counts as zero.
  void Record(Duration latency);

  void Add(const LatencyHistogram& other);

  // Overestimates the quantile by at most 1/128, and never exceeds max(). Returns zero if nothing
  // was recorded. REQUIRES: 0 <= quantile <= 1.
  [[nodiscard]] Duration Quantile(double quantile) const;

  [[nodiscard]] uint64_t count() const { return count_; }
  [[nodiscard]] Duration max() const { return max_; }

 private:
  std::vector<uint64_t> buckets_;  // Empty until the first latency is recorded.
  uint64_t count_ = 0;
  Duration max_{};
};

}  // namespace kvd::load
