#include "config/diagnostic.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <tuple>

#include "common/text.h"
#include "common/unicode/characters.h"
#include "common/unicode/width.h"

namespace kvd::config {
namespace {

constexpr size_t kMaxShown = 100;
constexpr size_t kMaxLineBytes = 160;

bool StartsCharacter(char c) {
  return (static_cast<uint8_t>(c) & 0xc0U) != 0x80U;
}

// Replaces control characters by spaces, and bytes that are not UTF-8 by U+FFFD, so that the line
// cannot control the terminal and the caret stays aligned with it.
std::string Printable(std::string_view line) {
  std::string out;
  while (!line.empty()) {
    const auto [code, size] = FirstCharacter(line);
    AppendCharacter(IsControlCharacter(code) ? U' ' : code, out);
    line.remove_prefix(size);
  }
  return out;
}

void AppendSource(std::string& out, const Diagnostic& diagnostic,
                  const std::vector<std::string_view>& lines) {
  if (diagnostic.length == 0 || diagnostic.line == 0 || diagnostic.line > lines.size()) return;
  std::string_view line = lines[diagnostic.line - 1];
  if (line.size() > kMaxLineBytes) {
    size_t cut = kMaxLineBytes;
    while (cut > 0 && !StartsCharacter(line[cut])) --cut;
    line = line.substr(0, cut);
  }
  const size_t start = diagnostic.column - size_t{1};
  if (diagnostic.column == 0 || start > line.size()) return;

  const size_t indent = DisplayWidth(Printable(line.substr(0, start)));
  const size_t width = DisplayWidth(Printable(line.substr(start, diagnostic.length)));
  out += fmt::format("{:5} | {}\n", diagnostic.line, Printable(line));
  out += fmt::format("      | {}^{}\n", std::string(indent, ' '),
                     std::string(std::max<size_t>(width, 1) - 1, '~'));
}

std::string Totals(const std::vector<Diagnostic>& diagnostics) {
  const auto errors =
      static_cast<size_t>(std::ranges::count(diagnostics, Severity::kError, &Diagnostic::severity));
  const size_t warnings = diagnostics.size() - errors;
  if (warnings == 0) return Plural(errors, "error");
  if (errors == 0) return Plural(warnings, "warning");
  return Plural(errors, "error") + ", " + Plural(warnings, "warning");
}

}  // namespace

std::vector<std::string_view> LinesOf(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    std::string_view& line = lines.emplace_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
  }
  return lines;
}

bool HasErrors(const std::vector<Diagnostic>& diagnostics) {
  return std::ranges::count(diagnostics, Severity::kError, &Diagnostic::severity) > 0;
}

void Sort(std::vector<Diagnostic>& diagnostics) {
  std::stable_sort(diagnostics.begin(), diagnostics.end(), [](const auto& a, const auto& b) {
    return std::tie(a.severity, a.line, a.column) < std::tie(b.severity, b.line, b.column);
  });
}

std::string Render(const std::vector<Diagnostic>& diagnostics, std::string_view text,
                   std::string_view file_name) {
  if (diagnostics.empty()) return {};
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  const std::vector<std::string_view> lines = LinesOf(text);
  std::string out;
  for (const Diagnostic& each :
       std::span(diagnostics).first(std::min(kMaxShown, diagnostics.size()))) {
    out += fmt::format("{}:{}:{}: {}: {}\n", file_name, each.line, each.column,
                       each.severity == Severity::kError ? "error" : "warning", each.message);
    AppendSource(out, each, lines);
    out += each.hint;
  }
  if (diagnostics.size() > kMaxShown) {
    out += fmt::format("... and {} more\n", diagnostics.size() - kMaxShown);
  }
  return out + Totals(diagnostics) + "\n";
}

}  // namespace kvd::config
