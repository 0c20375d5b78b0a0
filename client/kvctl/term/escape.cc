#include "client/kvctl/term/escape.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "common/bytes.h"
#include "common/unicode/characters.h"

namespace kvd::kvctl {
namespace {

struct Character {
  char32_t code = 0;
  char32_t previous = 0;  // The code of the character before this one, if any.
  std::string_view bytes;
  std::string_view following;
  bool is_first = false;
};

// In text that is not UTF-8, every byte beyond ASCII counts as a control character.
template <typename Visit>
void ForEachCharacter(std::string_view text, const Visit& visit) {
  constexpr char32_t kControl = 0x80;
  const bool is_utf8 = IsUtf8(text);
  char32_t previous = 0;
  for (size_t at = 0; at < text.size();) {
    const auto lead = static_cast<unsigned char>(text[at]);
    const auto [code, size] = is_utf8 && lead >= 0x80
                                  ? FirstCharacter(text.substr(at))
                                  : Utf8Character{std::min<char32_t>(lead, kControl), 1};
    visit(Character{code, previous, text.substr(at, size), text.substr(at + size), at == 0});
    previous = code;
    at += size;
  }
}

template <typename Predicate>
std::string EscapeIf(std::string_view text, const Predicate& needs_escape) {
  std::string out;
  out.reserve(text.size());
  ForEachCharacter(text, [&](const Character& character) {
    if (!needs_escape(character)) {
      out += character.bytes;
      return;
    }
    for (const char c : character.bytes) {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    }
  });
  return out;
}

bool IsControl(const Character& c) {
  return IsControlCharacter(c.code);
}

bool PassesForEscape(const Character& c) {
  const std::string_view rest = c.following;
  const auto is_digit = [&](size_t i) {
    return std::isxdigit(static_cast<unsigned char>(rest[i]));
  };
  return c.code == '\\' && rest.size() >= 3 && rest[0] == 'x' && is_digit(1) != 0 &&
         is_digit(2) != 0;
}

bool ChangesTerminal(const Character& c) {
  if (c.code == '\n' || c.code == '\t' || (c.code == '\r' && c.following.starts_with('\n'))) {
    return false;
  }
  return IsControl(c) || (c.code >= 0x202A && c.code <= 0x202E) ||
         (c.code >= 0x2066 && c.code <= 0x2069);
}

// Whether a reader would miss `c`: it is invisible, or an accent, or merges with the character
// before it. Other combining marks stay, because scripts such as Devanagari and Thai need them.
bool HasNoShape(const Character& c) {
  if (c.code == ' ') return c.is_first || c.following.empty();
  return (c.code >= 0x0300 && c.code <= 0x036F) || IsInvisible(c.code) ||
         HasComposedForm(c.previous, c.code);
}

}  // namespace

std::string Visible(std::string_view text) {
  return EscapeIf(text, [](const Character& c) { return IsControl(c); });
}

std::string EscapedKey(std::string_view key) {
  return EscapeIf(key, [](const Character& c) { return IsControl(c) || PassesForEscape(c); });
}

std::string KeyOnTerminal(std::string_view key) {
  return EscapeIf(
      key, [](const Character& c) { return IsControl(c) || PassesForEscape(c) || HasNoShape(c); });
}

std::string TextOnTerminal(std::string_view text) {
  return EscapeIf(text, ChangesTerminal);
}

std::string JsonOnTerminal(std::string_view json) {
  std::string out;
  ForEachCharacter(json, [&](const Character& c) {
    out += ChangesTerminal(c) ? fmt::format("\\u{:04x}", static_cast<uint32_t>(c.code))
                              : std::string(c.bytes);
  });
  return out;
}

}  // namespace kvd::kvctl
