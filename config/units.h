// Parses and formats sizes (512, 4KiB, 1MiB; KB and MB are powers of ten), durations (250ms, 5s,
// 10m, 2h, 7d) and integers. The text is exactly one number and one unit, without spaces. Formatted
// values parse back to the same value.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"

namespace kvd::config {

inline constexpr uint64_t kKiB = 1024;
inline constexpr uint64_t kMiB = 1024 * kKiB;
inline constexpr uint64_t kGiB = 1024 * kMiB;
inline constexpr uint64_t kTiB = 1024 * kGiB;

// The error messages of these parsers begin with the quoted input, so that a caller can prepend the
// name of the setting: "'4MB ' is not a size (examples: 512, 4KiB, 1MiB)".

// Accepts decimal digits only. Rejects what YAML would read as octal, hex or a fraction.
[[nodiscard]] StatusOr<uint64_t> ParseNumber(std::string_view text);

// Parses a size in bytes. Units: none or B, KiB MiB GiB TiB, KB MB GB TB.
[[nodiscard]] StatusOr<uint64_t> ParseSize(std::string_view text);

// Parses a duration. Units: ns us ms s m h d. Only 0 may omit the unit.
[[nodiscard]] StatusOr<Duration> ParseDuration(std::string_view text);

// Formats a size in the largest binary unit that is exact: "4KiB", "1MiB", "513".
[[nodiscard]] std::string FormatSize(uint64_t bytes);

// Formats a duration in the largest unit that is exact: "250ms", "90s", "2h"; "0s" for zero.
[[nodiscard]] std::string FormatDuration(Duration duration);

// Single-quotes `text` for a message. Escapes all but printable ASCII, and truncates at 64 bytes.
[[nodiscard]] std::string InQuotes(std::string_view text);

// Returns kInvalidArgument with the quoted `text`, followed by `why`.
[[nodiscard]] Status Refused(std::string_view text, std::string_view why);

}  // namespace kvd::config
