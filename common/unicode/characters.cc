#include "common/unicode/characters.h"

#include <utf8proc.h>

#include <array>

namespace kvd {

Utf8Character FirstCharacter(std::string_view text) {
  utf8proc_int32_t code = 0;
  const utf8proc_ssize_t size = utf8proc_iterate(
      reinterpret_cast<const utf8proc_uint8_t*>(text.data()), std::ssize(text), &code);
  if (size <= 0) return {U'\uFFFD', 1};
  return {static_cast<char32_t>(code), static_cast<size_t>(size)};
}

size_t CountCharacters(std::string_view text) {
  size_t count = 0;
  for (; !text.empty(); text.remove_prefix(FirstCharacter(text).size)) ++count;
  return count;
}

void AppendCharacter(char32_t code, std::string& out) {
  std::array<utf8proc_uint8_t, 4> bytes{};
  const auto size = utf8proc_encode_char(static_cast<utf8proc_int32_t>(code), bytes.data());
  out.append(reinterpret_cast<const char*>(bytes.data()), static_cast<size_t>(size));
}

bool IsInvisible(char32_t code) {
  const utf8proc_property_t& property = *utf8proc_get_property(static_cast<utf8proc_int32_t>(code));
  switch (property.category) {
    case UTF8PROC_CATEGORY_ZS:  // Spaces.
    case UTF8PROC_CATEGORY_ZL:  // The line separator.
    case UTF8PROC_CATEGORY_ZP:  // The paragraph separator.
    case UTF8PROC_CATEGORY_CF:  // Format characters.
    case UTF8PROC_CATEGORY_CN:  // Unassigned code points.
      return true;
    default:
      return property.ignorable != 0;
  }
}

bool HasComposedForm(char32_t first, char32_t second) {
  std::array codes = {static_cast<utf8proc_int32_t>(first), static_cast<utf8proc_int32_t>(second)};
  const auto options = static_cast<utf8proc_option_t>(UTF8PROC_COMPOSE | UTF8PROC_STABLE);
  return utf8proc_normalize_utf32(codes.data(), std::ssize(codes), options) == 1;
}

}  // namespace kvd
