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

// Checks that the first `count` characters are digits of the encoding. Abseil's decoders skip or
// misread some invalid characters, and do not report where they are.
Status CheckDigits(std::string_view text, size_t count, std::string_view what,
                   bool (*is_digit)(unsigned char)) {
  for (size_t i = 0; i < count; ++i) {
    if (is_digit(static_cast<unsigned char>(text[i]))) continue;
    return NotEncoded(text, what, fmt::format("character {} is no digit", i + 1));
  }
  return OkStatus();
}

bool IsBase64Digit(unsigned char c) {
  return absl::ascii_isalnum(c) || c == '+' || c == '/';
}

}  // namespace

std::string ToHex(std::string_view bytes) {
  return absl::BytesToHexString({bytes.data(), bytes.size()});
}

StatusOr<std::string> FromHex(std::string_view text) {
  if (text.size() % 2 != 0) return NotEncoded(text, "hex", "an odd number of digits");
  KVD_RETURN_IF_ERROR(CheckDigits(text, text.size(), "hex", absl::ascii_isxdigit));
  return compat::HexToBytes(std::string(text));
}

std::string ToBase64(std::string_view bytes) {
  return absl::Base64Escape({bytes.data(), bytes.size()});
}

StatusOr<std::string> FromBase64(std::string_view text) {
  std::string_view digits = text;
  for (int i = 0; i < 2 && text.size() % 4 == 0 && digits.ends_with('='); ++i) {
    digits.remove_suffix(1);
  }
  if (digits.size() % 4 == 1) return NotEncoded(text, "base64", "it is cut short");
  KVD_RETURN_IF_ERROR(CheckDigits(text, digits.size(), "base64", IsBase64Digit));
  // The last digit's unused bits must be 0. Abseil ignores them, so check by encoding again.
  std::string bytes;
  if (absl::Base64Unescape({digits.data(), digits.size()}, &bytes) &&
      ToBase64(bytes).starts_with(digits)) {
    return bytes;
  }
  return NotEncoded(text, "base64", "bits are left over");
}

}  // namespace kvd::formats
