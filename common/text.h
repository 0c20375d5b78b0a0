// Sentences for people, in kvd and in kvctl.
//
// Pure. Threading: values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace kvd {

// The columns `text` takes on a terminal, one per code point. REQUIRES: UTF-8.
[[nodiscard]] size_t DisplayWidth(std::string_view text);

// "1 node", "2 nodes".
[[nodiscard]] std::string Plural(uint64_t count, std::string_view noun);

// Where nobody looks at it on a terminal, a line may be as wide as it likes.
inline constexpr size_t kAnyWidth = std::numeric_limits<size_t>::max();

// `page` with its lines no wider than `columns`: the rest of a line follows on the next one, a
// little to the right. Lines are broken between facts, which three spaces separate, or else between
// words; a longer word stays whole. REQUIRES: UTF-8.
[[nodiscard]] std::string Fold(std::string_view page, size_t columns);

}  // namespace kvd
