// A request as a list of words, and how a word is read as a keyword or a number.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvd::resp {

// The name of a command, then its arguments.
using Words = std::vector<std::string>;

// Whether `word` is `keyword` in any case.
[[nodiscard]] bool Is(std::string_view word, std::string_view keyword);

// Accepts decimal digits with an optional minus sign, as an increment of kvd does.
[[nodiscard]] std::optional<int64_t> ToInteger(std::string_view word);

// Accepts infinity, but neither NaN nor spaces.
[[nodiscard]] std::optional<long double> ToFloat(std::string_view word);

// Like ToFloat(), for a score.
[[nodiscard]] std::optional<double> ToDouble(std::string_view word);

// Also accepts leading spaces, an overflow as infinity, and an empty word as 0.
[[nodiscard]] std::optional<double> ToLenientDouble(std::string_view word);

// Without an exponent, and with up to 17 digits behind the point.
[[nodiscard]] std::string FormatFloat(long double number);

// The first place and the length of the part from `start` through `end` of something of `size`.
// Negative places count from its end.
[[nodiscard]] std::pair<size_t, size_t> Slice(int64_t start, int64_t end, int64_t size);

// `word` for an error message: in single quotes, printable and short.
[[nodiscard]] std::string Cited(std::string_view word);

}  // namespace kvd::resp
