// Times to live and points in time, as people write them. Errors begin with the quoted text.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"

namespace kvd::kvctl {

// Parses a sum of numbers with the units ms, s, m, h, d, w and y (365.25 days): "30s", "1.5h",
// "3d 4h". The total must be between 1 ms and 100 years.
[[nodiscard]] StatusOr<std::chrono::milliseconds> ParseTtl(std::string_view text);

// Parses "2030-01-31T12:00:00Z", or the same with an offset such as +01:00. Must be after 1970.
// It may have a fraction of a second or no seconds, a space for the T, and UTC for the Z.
[[nodiscard]] StatusOr<UnixMillis> ParseTimestamp(const std::string& text);

// "2030-01-31T12:00:00Z".
[[nodiscard]] std::string FormatTimestamp(UnixMillis at);

}  // namespace kvd::kvctl
