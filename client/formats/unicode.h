// Converts UTF-16, which Windows programs save, to UTF-8, which the parsers read.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "client/formats/cursor.h"

namespace kvd::formats {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

class Utf16Decoder {
 public:
  // Appends one code unit to `out` as UTF-8. Returns false for an unpaired surrogate.
  [[nodiscard]] bool Append(char16_t unit, std::string& out);

  [[nodiscard]] bool awaits_second_half() const { return first_half_ != 0; }

 private:
  char16_t first_half_ = 0;
};

// Converts `source` to UTF-8 if it is UTF-16, and otherwise passes it through.
[[nodiscard]] Source FromUtf16IfSo(Source source);

}  // namespace kvd::formats
