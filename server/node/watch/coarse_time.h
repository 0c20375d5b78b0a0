// Timers of idle watches are rounded, so that thousands of them share their wake-ups and frames.
//
// Pure. Threading: no shared state.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

#include "common/clock.h"

namespace kvd::node {

// Rounds `time` down by at most a 64th of `interval`. Similar intervals round alike.
[[nodiscard]] inline Instant Coarse(Instant time, Duration interval) {
  const auto most = static_cast<uint64_t>(std::max<Duration::rep>(interval.count() / 64, 1));
  return time - time.time_since_epoch() % Duration(std::bit_floor(most));
}

}  // namespace kvd::node
