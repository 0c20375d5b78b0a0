// libedit takes characters of the locale, and drops every byte that is none. This gives it UTF-8
// where no locale is set, and a stand-in from the end of Unicode's private use area for each byte
// that is not UTF-8.
//
// Threading: confined to the main thread.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace kvd::kvctl {

// Sets LC_CTYPE from the environment, or to UTF-8 if that has only ASCII. True if it is UTF-8 then.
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

// The bytes that were typed for this line of libedit's.
[[nodiscard]] std::string WithoutStandIns(std::string_view line);

}  // namespace kvd::kvctl
