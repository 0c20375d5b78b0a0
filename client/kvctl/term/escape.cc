#include "client/kvctl/term/escape.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cctype>
#include <utility>

#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

struct Character {
  char32_t code = 0;
  std::string_view bytes;
  std::string_view following;
  bool is_first = false;
};

// In text that is not UTF-8, every byte beyond ASCII counts as a control character.
template <typename Visit>
void ForEachCharacter(std::string_view text, const Visit& visit) {
  constexpr char32_t kControl = 0x80;
  const bool is_utf8 = IsUtf8(text);
  for (size_t at = 0; at < text.size();) {
    const auto lead = static_cast<unsigned char>(text[at]);
    const size_t size = is_utf8 && lead >= 0x80 ? static_cast<size_t>(std::countl_one(lead)) : 1;
    char32_t code = size == 1 ? std::min<char32_t>(lead, kControl) : lead & (0x7FU >> size);
    for (size_t i = 1; i < size; ++i) {
      code = code << 6U | (static_cast<unsigned char>(text[at + i]) & 0x3FU);
    }
    visit(Character{code, text.substr(at, size), text.substr(at + size), at == 0});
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
  return c.code < 0x20 || (c.code >= 0x7F && c.code < 0xA0);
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

// Whether `c` is invisible: non-ASCII spaces, combining accents, joiners, bidi marks and the like.
bool HasNoShape(const Character& c) {
  constexpr auto kRanges = std::to_array<std::pair<char32_t, char32_t>>({{0x00A0, 0x00A0},
                                                                         {0x00AD, 0x00AD},
                                                                         {0x0300, 0x036F},
                                                                         {0x061C, 0x061C},
                                                                         {0x180E, 0x180E},
                                                                         {0x2000, 0x200F},
                                                                         {0x2028, 0x202F},
                                                                         {0x205F, 0x206F},
                                                                         {0x3000, 0x3000},
                                                                         {0x3164, 0x3164},
                                                                         {0xFE00, 0xFE0F},
                                                                         {0xFEFF, 0xFEFF},
                                                                         {0xE0000, 0xE01EF}});
  if (c.code == ' ') return c.is_first || c.following.empty();
  return std::ranges::any_of(
      kRanges, [&](const auto& range) { return c.code >= range.first && c.code <= range.second; });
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
