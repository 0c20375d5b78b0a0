// A histogram of durations, with their sum. All of kvd uses the same buckets, so that histograms of
// different nodes and releases can be added.
//
// Pure. Threading: no shared state.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <numeric>

#include "common/clock.h"

namespace kvd {

// A Duration ends at 292 years, which a thousand concurrent requests add up to in 107 days.
using DurationSum = std::chrono::duration<double, std::nano>;

struct Durations {
  // Inclusive upper bounds of the buckets. One more bucket counts all longer durations.
  static constexpr std::array<Duration, 18> kBounds = {
      std::chrono::microseconds(50),   std::chrono::microseconds(100),
      std::chrono::microseconds(250),  std::chrono::microseconds(500),
      std::chrono::milliseconds(1),    std::chrono::microseconds(2500),
      std::chrono::milliseconds(5),    std::chrono::milliseconds(10),
      std::chrono::milliseconds(25),   std::chrono::milliseconds(50),
      std::chrono::milliseconds(100),  std::chrono::milliseconds(250),
      std::chrono::milliseconds(500),  std::chrono::seconds(1),
      std::chrono::milliseconds(2500), std::chrono::seconds(5),
      std::chrono::seconds(10),        std::chrono::seconds(30)};

  // Returns the index of the bucket for `took`. A negative duration falls into the first bucket.
  [[nodiscard]] static size_t BucketOf(Duration took) {
    return static_cast<size_t>(std::ranges::lower_bound(kBounds, took) - kBounds.begin());
  }

  // Records one duration. A negative duration counts as zero.
  void Add(Duration took) {
    ++counts[BucketOf(took)];
    sum += std::max(took, Duration::zero());
  }

  void Add(const Durations& others) {
    for (size_t i = 0; i < counts.size(); ++i) counts[i] += others.counts[i];
    sum += others.sum;
  }

  [[nodiscard]] uint64_t count() const {
    return std::accumulate(counts.begin(), counts.end(), uint64_t{0});
  }

  std::array<uint64_t, kBounds.size() + 1> counts{};  // Samples per bucket, not cumulative.
  DurationSum sum{};

  friend bool operator==(const Durations&, const Durations&) = default;
};

}  // namespace kvd
