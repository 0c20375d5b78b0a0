// Suggests the known word that is nearest to a mistyped one.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace kvd::config {

// Returns the known word with the smallest edit distance to `word` (the first, if tied), or nullopt
// if none is close. A known word is close if its distance is at most max(1, word.size() / 3) and
// less than its own length.
[[nodiscard]] std::optional<std::string> Suggest(std::string_view word,
                                                 std::span<const std::string> known);

// Formats Suggest() for the end of a message: "; did you mean 'address'?", or "" if it finds none.
[[nodiscard]] std::string DidYouMean(std::string_view word, std::span<const std::string> known);

}  // namespace kvd::config
