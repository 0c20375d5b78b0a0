// Splits commands into words as a POSIX shell does: blanks, quotes, backslashes, comments, and
// lines that continue. What a shell would do beyond that, such as `;`, `|` and `$NAME`, is refused,
// so that no part of a line is taken for a key by mistake.
//
// Pure. Threading: no shared state.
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

// How to treat a word that begins with #, such as #f00. A # before whitespace is always a comment.
enum class Hash : uint8_t { kComment, kWord, kAmbiguous };

// Whether shell operators such as ; and | are refused, or are read as ordinary characters.
enum class Operators : uint8_t {
  kRefused,
  kInsideWords,  // Ordinary inside a word, as in a URL. Also allows ( ), and $ before a digit.
  kPlain,        // Ordinary everywhere. Also allows every $.
};

struct WordRules {
  size_t max_words = 0;
  std::string home{};  // The home directory, which replaces a leading ~. Empty: ~ is kept.

  // These callbacks choose how to treat operators, and a leading #, in the next word. They receive
  // the preceding words of the command; `classify_hash` receives at least one.
  std::function<Operators(const Words&)> operators = [](const Words&) { return Operators::kPlain; };
  std::function<Hash(const Words&)> classify_hash = [](const Words&) { return Hash::kWord; };
};

struct Command {
  Words words{};  // Empty for a blank line.
  uint64_t line = 0;

  // The first parse error. Unless Flaw::is_final is set, the entire command was still consumed.
  std::optional<Flaw> flaw{};
  // Whether `flaw` shows that the input is not text lines: a NUL, a stray CR, or an overlong line.
  bool is_no_line = false;
};

// Reads the next line with its continuation lines; nullopt at the end. Check in.status() before
// using the command, because a read error looks like the end of the line.
[[nodiscard]] std::optional<Command> ReadCommand(Cursor& in, const WordRules& rules);

// Puts a backslash before every character that is special to ReadCommand().
[[nodiscard]] std::string EscapeWord(std::string_view text);

}  // namespace kvd::formats
