// Measures, truncates and wraps text by the columns that it takes on a terminal.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <limits>
#include <string>
#include <string_view>

namespace kvd {

// Returns the columns that `text` takes. A wide character, such as an ideograph or an emoji, takes
// two, and a combining mark or a control character takes none.
[[nodiscard]] size_t DisplayWidth(std::string_view text);

// Returns the longest prefix of whole characters that fits in `columns`.
[[nodiscard]] std::string Clip(std::string_view text, size_t columns);

// The line width for output that does not go to a terminal.
inline constexpr size_t kAnyWidth = std::numeric_limits<size_t>::max();

// Wraps the lines of `page` to `columns`, indenting continuation lines by two more spaces. Breaks
// at a run of three spaces if possible, else between words, but never in a word.
[[nodiscard]] std::string Fold(std::string_view page, size_t columns);

}  // namespace kvd
