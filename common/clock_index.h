// Derives a log index from the time, for a new cluster to start its versions above. That index
// grows faster than any real log, so a cluster's versions lie above those of clusters founded
// before it.
//
// Pure. Threading: no shared state.
#pragma once

#include <algorithm>

#include "common/clock.h"
#include "common/types.h"

namespace kvd {

// The result is at most 2^51, even for a clock that is far ahead, so that versions stay exact as
// JSON numbers.
[[nodiscard]] constexpr Index IndexOfTime(UnixMillis now) {
  constexpr UnixMillis kEpoch = 1'767'225'600'000;  // 2026-01-01.
  constexpr Index kIndexesPerMilli = 1024;
  constexpr UnixMillis kMaxMillis = (Index{1} << 51U) / kIndexesPerMilli;
  return std::min(std::max(now, kEpoch) - kEpoch, kMaxMillis) * kIndexesPerMilli;
}

}  // namespace kvd
