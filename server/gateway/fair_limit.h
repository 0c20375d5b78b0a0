// Decides whether the clients of a node are limited, and how much each may then have in flight.
//
// A limit costs throughput, because batches shrink. So there is one only while the node is
// overloaded and a light client would suffer from it. A slow disk or a far peer is no overload:
// latency is compared with a baseline, which is measured whenever no client has more than kFloor
// in flight. The limit begins at kFloor, and grows until latency is 1.5 times the baseline. If
// latency does not depend on the limit, it grows until nobody waits, and ends.
//
// Pure. Threading: confined to its owner's lock.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>

#include "common/clock.h"

namespace kvd::gateway {

// The cost of an operation is its size plus this.
inline constexpr uint64_t kCostPerOperation = 4096;

class FairLimit {
 public:
  static constexpr uint64_t kFloor = 16 * kCostPerOperation;
  static constexpr Duration kInterval = std::chrono::milliseconds(50);

  // The limit ends this long after the last light client, or after the last wait.
  static constexpr Duration kLinger = std::chrono::milliseconds(500);

  // Records the latency of `count` operations, without their wait for the limit.
  void OnAnswered(bool writes, Duration took, uint64_t count);

  void OnAboveFloor() { is_above_floor_ = true; }
  void OnWaiting(Instant now) { waiting_at_ = now; }
  void OnLightClient(Instant now);

  // Call it every kInterval while there are operations.
  void EndInterval(Instant now);

  // The cost that each client may have in flight; nullopt: any.
  [[nodiscard]] std::optional<uint64_t> limit() const { return limit_; }

 private:
  // Of reads or of writes. The mean is geometric, so that a few stuck operations do not decide.
  struct Latency {
    [[nodiscard]] double TakeMeanMs();
    void UpdateBaseline(double mean_ms);

    double sum_of_logs = 0;
    uint64_t count = 0;
    double baseline_ms = 0;  // 0: not measured yet.
  };

  void Adjust(double factor, Instant now);

  std::array<Latency, 2> latencies_;
  bool is_above_floor_ = false;  // In this interval.
  int slow_intervals_ = 0;       // Each quick one takes one away.
  Instant waiting_at_{};
  Instant light_client_at_{};
  std::optional<uint64_t> limit_;
};

}  // namespace kvd::gateway
