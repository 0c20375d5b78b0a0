// Decides when the callers of a load start their next operation, and when the load is over.
//
// Threading: thread-safe, by atomics.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

#include "client/load/schedule.h"
#include "common/clock.h"

namespace kvd::load {

class Pace {
 public:
  // The load begins now and lasts `length`, or until Stop().
  Pace(Schedule schedule, Duration length);

  // Waits until the next operation is due, and returns its due time, from which latency is
  // measured. The caller must start the operation at once. Returns nullopt if the load is over.
  [[nodiscard]] std::optional<Duration> AwaitNext();

  void Stop();

  // The time since the load began.
  [[nodiscard]] Duration Now() const;

  // When the load ended, or is scheduled to end.
  [[nodiscard]] Duration end() const { return Duration(end_.load()); }
  [[nodiscard]] bool IsOver() const { return Now() >= end(); }

  // With a fixed rate, how many due operations have not started because all callers were busy.
  [[nodiscard]] uint64_t NotBegun() const;

 private:
  const Schedule schedule_;
  const std::chrono::steady_clock::time_point began_at_;
  std::atomic<Duration::rep> end_;
  std::atomic<uint64_t> next_ = 0;
  std::atomic<uint64_t> begun_ = 0;
};

}  // namespace kvd::load
