// libedit reads characters of the locale and drops all other bytes. This file selects UTF-8 if no
// locale is set, and maps each byte that is not UTF-8 to a stand-in character at the end of
// Unicode's private use area.
//
// Threading: confined to the main thread.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace kvd::kvctl {

// Sets LC_CTYPE from the environment, or to UTF-8 if the environment's locale has only ASCII.
// Returns whether the resulting character set is UTF-8.
bool ChooseCharacterSet();

// The characters of standard input. REQUIRES: LC_CTYPE is UTF-8.
class TypedCharacters {
 public:
  // nullopt: the input has ended.
  [[nodiscard]] std::optional<wchar_t> Read();

 private:
  [[nodiscard]] std::optional<unsigned char> ReadByte();

  std::deque<wchar_t> stand_ins_;
  std::optional<unsigned char> unread_;
};

// Replaces the stand-ins in a line from libedit by the bytes that were typed.
[[nodiscard]] std::string WithoutStandIns(std::string_view line);

}  // namespace kvd::kvctl
