// UTF-16, which Windows saves, and UTF-8, which everything else here reads.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <string_view>

#include "client/formats/cursor.h"

namespace kvd::formats {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// Turns units of UTF-16 into UTF-8.
class Utf16Decoder {
 public:
  // False: the unit is half of a surrogate pair, or follows one.
  [[nodiscard]] bool Append(char16_t unit, std::string& out);

  [[nodiscard]] bool awaits_second_half() const { return first_half_ != 0; }

 private:
  char16_t first_half_ = 0;
};

// The text as UTF-8 if it is UTF-16; otherwise the same bytes.
[[nodiscard]] Source FromUtf16IfSo(Source source);

}  // namespace kvd::formats
