#include "common/unicode/width.h"

#include <utf8proc.h>

#include <algorithm>

#include "common/unicode/characters.h"

namespace kvd {
namespace {

size_t WidthOf(Utf8Character character) {
  const auto code = static_cast<utf8proc_int32_t>(character.code);
  // Unlike utf8proc, terminals give a column to a spacing mark, such as a vowel sign of Hindi.
  if (utf8proc_category(code) == UTF8PROC_CATEGORY_MC) return 1;
  return static_cast<size_t>(utf8proc_charwidth(code));
}

// Returns the offset at which to break `line` so that it fits in `columns`. Prefers the last run of
// three spaces, and otherwise takes the last end of a word. Returns 0 if there is no such place
// after `indent`. Colour codes count as having no width.
size_t FindBreak(std::string_view line, size_t columns, size_t indent) {
  size_t word = 0;
  size_t fact = 0;
  size_t width = 0;
  for (size_t i = 0; i < line.size() && width <= columns;) {
    if (line[i] == '\x1b') {
      i = std::min(line.find('m', i), line.size()) + 1;
      continue;
    }
    if (i > indent && line[i] == ' ' && line[i - 1] != ' ') {
      word = i;
      if (line.substr(i).starts_with("   ")) fact = i;
    }
    const Utf8Character character = FirstCharacter(line.substr(i));
    width += WidthOf(character);
    i += character.size;
  }
  if (width <= columns) return line.size();
  return fact > 0 ? fact : word;
}

std::string FoldLine(std::string_view line, size_t columns) {
  const size_t indent = std::min(line.find_first_not_of(' '), line.size());
  const std::string next_indent(indent + 2, ' ');
  std::string out;
  std::string rest(line);
  while (true) {
    const size_t end = FindBreak(rest, columns, out.empty() ? indent : indent + 2);
    if (end == 0 || end == rest.size()) return out + rest;
    out += rest.substr(0, end) + "\n";
    rest = next_indent + rest.substr(std::min(rest.find_first_not_of(' ', end), rest.size()));
  }
}

}  // namespace

size_t DisplayWidth(std::string_view text) {
  size_t width = 0;
  while (!text.empty()) {
    const Utf8Character character = FirstCharacter(text);
    width += WidthOf(character);
    text.remove_prefix(character.size);
  }
  return width;
}

std::string Clip(std::string_view text, size_t columns) {
  size_t end = 0;
  while (end < text.size()) {
    const Utf8Character character = FirstCharacter(text.substr(end));
    if (WidthOf(character) > columns) break;
    columns -= WidthOf(character);
    end += character.size;
  }
  return std::string(text.substr(0, end));
}

std::string Fold(std::string_view page, size_t columns) {
  std::string out;
  while (!page.empty()) {
    const size_t end = std::min(page.find('\n'), page.size());
    out += FoldLine(page.substr(0, end), columns);
    if (end < page.size()) out += '\n';
    page.remove_prefix(std::min(end + 1, page.size()));
  }
  return out;
}

}  // namespace kvd
