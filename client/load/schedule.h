// Decides when operations are due. In an open loop an operation is due at fixed intervals, whether
// or not earlier ones are answered, because real callers do not wait for each other either. In a
// closed loop the next operation is due when its caller is free.
//
// Latency is measured from the time at which an operation was due. In an open loop it may start
// later, if all callers are busy. The cluster causes that delay, and measuring from the actual
// start would hide it ("coordinated omission": Tene, "How NOT to measure latency"; wrk2).
//
// Pure: times count from the beginning of the load. Threading: immutable.
#pragma once

#include <cstdint>
#include <optional>

#include "common/clock.h"

namespace kvd::load {

class Schedule {
 public:
  // The highest rate: one operation per nanosecond.
  static constexpr uint64_t kMaxPerSecond = 1'000'000'000;

  // `per_second` is the rate of an open loop; nullopt: closed loop. REQUIRES: 1 to kMaxPerSecond.
  explicit Schedule(std::optional<uint64_t> per_second);

  // Returns when operation `number` (from 0) is due. In a closed loop that is `now`.
  [[nodiscard]] Duration DueAt(uint64_t number, Duration now) const;

  // Returns the number of operations due before `end`; 0 in a closed loop.
  [[nodiscard]] uint64_t DueBefore(Duration end) const;

 private:
  std::optional<uint64_t> per_second_;
};

struct Timing {
  Duration due{};
  Duration answered{};

  [[nodiscard]] Duration latency() const { return answered - due; }
};

}  // namespace kvd::load
