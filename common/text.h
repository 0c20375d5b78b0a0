// Text formatting for the messages of kvd and kvctl.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace kvd {

// The columns `text` takes on a terminal, one per code point. REQUIRES: UTF-8.
[[nodiscard]] size_t DisplayWidth(std::string_view text);

// Formats a count with its noun in singular or plural: "1 node", "2 nodes".
[[nodiscard]] std::string Plural(uint64_t count, std::string_view noun);

// The line width for output that does not go to a terminal.
inline constexpr size_t kAnyWidth = std::numeric_limits<size_t>::max();

// Wraps the lines of `page` to `columns`, indenting continuation lines by two more spaces. Breaks
// at a run of three spaces if possible, else between words, but never in a word. REQUIRES: UTF-8.
[[nodiscard]] std::string Fold(std::string_view page, size_t columns);

}  // namespace kvd
