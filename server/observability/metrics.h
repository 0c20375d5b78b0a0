// Counters, gauges and histograms.
//
// They are plain members of the classes that count, and there is no registry. Adding to one is a
// relaxed atomic addition, so that it can be part of every request. A reader may see one of two
// related updates without the other. At a scrape, each owner adds its values to a MetricsPage.
//
// Threading: thread-safe, without a lock.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>

#include "common/durations.h"

namespace kvd::observability {

class Counter {
 public:
  void Add(uint64_t count = 1) { value_.fetch_add(count, std::memory_order_relaxed); }
  [[nodiscard]] uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_ = 0;
};

class Gauge {
 public:
  void Set(uint64_t value) { value_.store(value, std::memory_order_relaxed); }
  void Add(uint64_t by) { value_.fetch_add(by, std::memory_order_relaxed); }

  // REQUIRES: `by` is at most value().
  void Subtract(uint64_t by) { value_.fetch_sub(by, std::memory_order_relaxed); }
  [[nodiscard]] uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_ = 0;
};

class Histogram {
 public:
  // Adds one duration to the distribution. A negative duration counts as zero. It is inline because
  // every request calls it, and this module is optimized less.
  void Observe(Duration took) {
    counts_[Durations::BucketOf(took)].Add();
    sum_ns_.fetch_add(DurationSum(std::max(took, Duration::zero())).count(),
                      std::memory_order_relaxed);
  }

  [[nodiscard]] Durations value() const;

 private:
  std::array<Counter, Durations::kBounds.size() + 1> counts_;
  std::atomic<double> sum_ns_ = 0;
};

}  // namespace kvd::observability
