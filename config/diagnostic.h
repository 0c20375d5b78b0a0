// Errors and warnings about a file, with their positions. They are collected in one pass and shown
// like a compiler's messages.
//
// Pure. Threading: no shared state.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvd::config {

// A position in a file. Lines and columns are counted from 1, and columns count bytes.
struct Place {
  uint32_t line = 1;
  uint32_t column = 1;

  friend auto operator<=>(const Place&, const Place&) = default;
};

enum class Severity : uint8_t { kError, kWarning };

struct Diagnostic {
  Severity severity = Severity::kError;
  uint32_t line = 1;
  uint32_t column = 1;
  // The number of bytes to underline. 0: the source line is not shown.
  uint32_t length = 0;
  std::string message;
  std::string_view hint = {};  // Whole lines that follow the message. It points to a constant.
};

// The lines of `text`, without their LF or CRLF.
[[nodiscard]] std::vector<std::string_view> LinesOf(std::string_view text);

[[nodiscard]] bool HasErrors(const std::vector<Diagnostic>& diagnostics);

// Sorts errors before warnings, and then by position.
void Sort(std::vector<Diagnostic>& diagnostics);

// Prints one line per diagnostic, "cluster.yaml:14:17: error: ...", with the underlined source line
// if there is one, and then the totals: "5 errors, 1 warning". Diagnostics after the first 100 are
// only counted. Returns "" if there are none. `text` is the parsed source.
[[nodiscard]] std::string Render(const std::vector<Diagnostic>& diagnostics, std::string_view text,
                                 std::string_view file_name);

}  // namespace kvd::config
