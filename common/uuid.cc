#include "common/uuid.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"

namespace kvd {

Uuid Uuid::Draw(Random& random) {
  Uuid id;
  for (size_t half = 0; half < 2; ++half) {
    uint64_t bits = random.Next();
    for (size_t i = 0; i < 8; ++i, bits >>= 8U) id.bytes[half * 8 + i] = static_cast<uint8_t>(bits);
  }
  id.bytes[6] = static_cast<uint8_t>((id.bytes[6] & 0x0fU) | 0x40U);
  id.bytes[8] = static_cast<uint8_t>((id.bytes[8] & 0x3fU) | 0x80U);
  return id;
}

std::optional<Uuid> Uuid::Parse(std::string_view text) {
  const std::string hex = absl::StrReplaceAll(std::string(text), {{"-", ""}});
  Uuid id;
  if (hex.size() != 2 * id.bytes.size()) return std::nullopt;
  for (size_t i = 0; i < id.bytes.size(); ++i) {
    std::from_chars(&hex[2 * i], &hex[2 * i + 2], id.bytes[i], 16);
  }
  // An invalid digit or a misplaced hyphen makes the two texts differ.
  if (!absl::EqualsIgnoreCase(id.ToString(), std::string(text))) return std::nullopt;
  return id;
}

std::optional<Uuid> Uuid::FromBytes(std::string_view raw) {
  Uuid id;
  if (raw.size() != id.bytes.size()) return std::nullopt;
  std::ranges::copy(raw, id.bytes.begin());
  return id;
}

std::string Uuid::ToString() const {
  std::string text = absl::BytesToHexString(ToBytes());
  for (const size_t at : {8, 13, 18, 23}) text.insert(at, 1, '-');
  return text;
}

std::string Uuid::ToBytes() const {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace kvd
