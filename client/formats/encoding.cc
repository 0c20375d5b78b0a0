#include "client/formats/encoding.h"

#include <fmt/format.h>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "common/bytes.h"
#include "common/compat.h"

namespace kvd::formats {
namespace {

Status NotEncoded(std::string_view text, std::string_view what, std::string_view why) {
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("{} is not {}: {}", Quoted(text), what, why));
}

// Names the first character that the encoding does not have, which abseil does not report.
Status CheckDigits(std::string_view text, std::string_view what, bool (*is_digit)(unsigned char)) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (is_digit(static_cast<unsigned char>(text[i]))) continue;
    return NotEncoded(text, what, fmt::format("character {} is no digit", i + 1));
  }
  return OkStatus();
}

bool IsBase64Digit(unsigned char c) {
  return absl::ascii_isalnum(c) || c == '+' || c == '/' || c == '=';
}

}  // namespace

std::string ToHex(std::string_view bytes) {
  return absl::BytesToHexString({bytes.data(), bytes.size()});
}

StatusOr<std::string> FromHex(std::string_view text) {
  if (text.size() % 2 != 0) return NotEncoded(text, "hex", "an odd number of digits");
  KVD_RETURN_IF_ERROR(CheckDigits(text, "hex", absl::ascii_isxdigit));
  return compat::HexToBytes(std::string(text));
}

std::string ToBase64(std::string_view bytes) {
  return absl::Base64Escape({bytes.data(), bytes.size()});
}

StatusOr<std::string> FromBase64(std::string_view text) {
  std::string bytes;
  if (absl::Base64Unescape({text.data(), text.size()}, &bytes)) {
    // Abseil skips blanks and unused bits, so it would take "two words" or " " for base64.
    const std::string canonical = ToBase64(bytes);
    if (text == canonical || text == canonical.substr(0, canonical.find('='))) return bytes;
  }
  KVD_RETURN_IF_ERROR(CheckDigits(text, "base64", IsBase64Digit));
  return NotEncoded(text, "base64", "it is cut short, or its padding is wrong");
}

}  // namespace kvd::formats
