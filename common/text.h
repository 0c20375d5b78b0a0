// Text formatting for the messages of kvd and kvctl.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvd {

// Formats a count with its noun in singular or plural: "1 node", "2 nodes".
[[nodiscard]] std::string Plural(uint64_t count, std::string_view noun);

// Formats a time in UTC: "2030-01-31T12:00:00Z".
[[nodiscard]] std::string FormatRfc3339(std::chrono::sys_seconds time);

}  // namespace kvd
