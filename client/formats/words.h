// Splits commands into words as a POSIX shell does: blanks, quotes, backslashes, comments, and
// lines that continue. What a shell would do beyond that, such as `;`, `|` and `$NAME`, is refused,
// so that no part of a line is taken for a key by mistake.
//
// Pure. Threading: values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/formats/cursor.h"

namespace kvd::formats {

using Words = std::vector<std::string>;

// What a word such as #f00 is. A # before a blank always begins a comment.
enum class Hash : uint8_t { kComment, kWord, kAmbiguous };

// How far the operators of a shell are part of words.
enum class Operators : uint8_t {
  kRefused,
  kInsideWords,  // As in a URL. So are parentheses, and $ before a digit.
  kPlain,        // Everywhere, and so is every $.
};

struct WordRules {
  size_t max_words = 0;
  std::string home{};  // Replaces ~. Empty: ~ stays.

  // Both are given the words before the one in question. `judge_hash` gets one at least.
  std::function<Operators(const Words&)> operators = [](const Words&) { return Operators::kPlain; };
  std::function<Hash(const Words&)> judge_hash = [](const Words&) { return Hash::kWord; };
};

struct Command {
  Words words{};  // None in a blank line.
  uint64_t line = 0;

  // The first one. Unless it is final, the command was still read to its end.
  std::optional<Flaw> flaw{};
  bool is_no_line = false;  // The flaw is one of the file: NUL, CR, or no end.
};

// The next line, with those that continue it; nullopt at the end. Check in.status() before the
// command is used: an error looks like the end of the line.
[[nodiscard]] std::optional<Command> ReadCommand(Cursor& in, const WordRules& rules);

// `text` with a backslash before every character that ReadCommand() would not take as it is.
[[nodiscard]] std::string EscapeWord(std::string_view text);

}  // namespace kvd::formats
