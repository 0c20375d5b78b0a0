// Decodes, encodes and classifies the characters of UTF-8 text, with utf8proc.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace kvd {

struct Utf8Character {
  char32_t code = 0;
  size_t size = 0;  // How many bytes of the text the character takes.
};

// Decodes the first character of `text`. A byte that is not valid UTF-8 is returned as U+FFFD, the
// replacement character, with size 1. REQUIRES: `text` is not empty.
[[nodiscard]] Utf8Character FirstCharacter(std::string_view text);

[[nodiscard]] size_t CountCharacters(std::string_view text);

// REQUIRES: `code` is at most U+10FFFF, and is not a surrogate.
void AppendCharacter(char32_t code, std::string& out);

// True for the C0 and C1 control characters, and for DEL.
[[nodiscard]] constexpr bool IsControlCharacter(char32_t code) {
  return code < 0x20 || (code >= 0x7F && code < 0xA0);
}

// True if `code` has no glyph by which a reader could recognize it. That holds for spaces, joiners,
// direction marks, variation selectors and unassigned code points.
[[nodiscard]] bool IsInvisible(char32_t code);

// True if Unicode has a single character that means and looks the same as the two together. File
// names from macOS, for example, have Korean syllables and Japanese kana in such parts.
[[nodiscard]] bool HasComposedForm(char32_t first, char32_t second);

}  // namespace kvd
