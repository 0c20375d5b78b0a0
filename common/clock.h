// Monotonic time of one node. Nothing here reads a real clock. The daemon derives instants from the
// operating system's monotonic clock and the simulator from a virtual one. Pure modules get `now`
// as an argument.
//
// Instants of different nodes are not comparable, and never leave a node: messages carry durations.
#pragma once

#include <chrono>
#include <cstdint>

namespace kvd {

using Duration = std::chrono::nanoseconds;

// Rounds toward zero.
constexpr int64_t Milliseconds(Duration duration) {
  return duration / std::chrono::milliseconds(1);
}

// The clock type of Instant. It has no now(), so code cannot read the time from it.
struct NodeTimeline {
  using duration = Duration;
  using rep = Duration::rep;
  using period = Duration::period;
  static constexpr bool is_steady = true;
};

using Instant = std::chrono::time_point<NodeTimeline, Duration>;

// Milliseconds since 1970, used for expiry times. Unlike instants, comparable between nodes.
using UnixMillis = uint64_t;

// The source of the current time for modules that are not pure (runtime, rpc).
// Threading: thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;

  // Never decreases.
  [[nodiscard]] virtual Instant Now() const = 0;
};

}  // namespace kvd
