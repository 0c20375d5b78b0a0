// Decides whether the clients of a node are limited, and how much each may then have in flight.
//
// A limit costs throughput, because batches shrink. So there is one only while the node is
// overloaded and a light client would suffer from it. A slow disk or a far peer is no overload:
// latency is compared with a baseline, which is measured whenever no client has more than floor()
// in flight. The delay is the latency above that baseline.
//
// The rarer the requests of light clients are, the more delay is tolerated for each. The limit
// moves until the delay is the tolerated one, or half of the baseline if that is more. If latency
// does not depend on the limit, it grows until nobody waits, and ends.
//
// Pure. Threading: confined to its owner's lock.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/clock.h"

namespace kvd::gateway {

// The cost of an operation is its size plus this.
inline constexpr uint64_t kCostPerOperation = 4096;

class FairLimit {
 public:
  static constexpr uint64_t kFloorPerShard = 16 * kCostPerOperation;
  static constexpr Duration kInterval = std::chrono::milliseconds(50);

  // The limit ends this long after the last light client, or after the last wait.
  static constexpr Duration kLinger = std::chrono::milliseconds(500);

  // The mean gap between light requests is that of the last so many gaps.
  static constexpr uint64_t kMeasuredGaps = 8;

  explicit FairLimit(uint32_t shards) : floor_(kFloorPerShard * shards) {}

  // Records the latency of `count` operations, without their wait for the limit.
  void OnAnswered(bool writes, Duration took, uint64_t count);

  void OnAboveFloor() { is_above_floor_ = true; }
  void OnWaiting(Instant now) { waiting_at_ = now; }

  // Records requests of light clients, while the heaviest client wants `highest_cost` in flight.
  // REQUIRES: count > 0.
  void OnLightRequests(uint64_t count, uint64_t highest_cost, Instant now);

  // Ends the limit, because the clients of those requests are no longer light.
  void ForgetLightRequests();

  // Call it every kInterval while there are operations.
  void EndInterval(Instant now);

  // The cost that each client may have in flight; nullopt: any.
  [[nodiscard]] std::optional<uint64_t> limit() const { return limit_; }

  // The lowest limit. It lets one client keep all shards busy.
  [[nodiscard]] uint64_t floor() const { return floor_; }

 private:
  // Of reads or of writes. The mean is geometric, so that a few stuck operations do not decide.
  struct Latency {
    [[nodiscard]] double TakeMeanMs();
    void UpdateBaseline(double mean_ms);

    double sum_of_logs = 0;
    uint64_t count = 0;
    double baseline_ms = 0;  // 0: not measured yet.
  };

  [[nodiscard]] double ToleratedDelayMs() const;
  [[nodiscard]] uint64_t ScaledLimit(uint64_t cost, double factor) const;
  void Adjust(double factor, Instant now);

  const uint64_t floor_;
  std::array<Latency, 2> latencies_;
  bool is_above_floor_ = false;  // In this interval.
  int slow_intervals_ = 0;       // Each quick one takes one away.
  Instant waiting_at_{};
  double delay_ms_ = 0;  // In the last interval with answers; the worse of reads and writes.
  std::deque<Instant> light_requests_;  // When the last few came. Not empty while there is a limit.
  std::optional<uint64_t> limit_;
};

}  // namespace kvd::gateway
