// The clock that locks use. Unlike the steady clock, it keeps running while the machine is
// suspended. It is the same for all processes of a machine.
//
// Threading: thread-safe.
#pragma once

#include <chrono>
#include <ctime>

#include "common/clock.h"

namespace kvd::client {

[[nodiscard]] inline Duration TimeSinceBoot() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

}  // namespace kvd::client
