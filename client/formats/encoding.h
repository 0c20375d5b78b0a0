// Bytes as text: hex and base64 (RFC 4648, with padding).
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::formats {

[[nodiscard]] std::string ToHex(std::string_view bytes);
[[nodiscard]] std::string ToBase64(std::string_view bytes);

// Accepts upper and lower case. The error quotes the text and names the first invalid character.
[[nodiscard]] StatusOr<std::string> FromHex(std::string_view text);

// Accepts missing padding, but no other deviation from RFC 4648.
[[nodiscard]] StatusOr<std::string> FromBase64(std::string_view text);

}  // namespace kvd::formats
