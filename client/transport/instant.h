// Converts between the machine's monotonic clock and the instants of the pure engine.
//
// Threading: no shared state.
#pragma once

#include <chrono>

#include "client/net/resolve.h"
#include "common/clock.h"

namespace kvd::client {

[[nodiscard]] inline Instant Now() {
  return Instant(std::chrono::steady_clock::now().time_since_epoch());
}

// Instant::max() becomes Deadline::max(), so both mean "no limit".
[[nodiscard]] inline Deadline ToDeadline(Instant instant) {
  return Deadline(instant.time_since_epoch());
}

}  // namespace kvd::client
