#include "common/bytes.h"

#include <fmt/format.h>

#include <array>
#include <limits>

#include "absl/strings/escaping.h"
#include "common/check.h"

namespace kvd {
namespace {

// The length of the well-formed UTF-8 sequence at the start of `bytes`; 0 if there is none.
size_t Utf8SequenceLength(std::string_view bytes) {
  const auto at = [&](size_t i) { return static_cast<uint8_t>(bytes[i]); };
  const auto continues = [&](size_t i, uint8_t low = 0x80, uint8_t high = 0xbf) {
    return i < bytes.size() && at(i) >= low && at(i) <= high;
  };
  const uint8_t lead = at(0);
  if (lead < 0x80) return 1;
  if (lead < 0xc2) return 0;
  if (lead < 0xe0) return continues(1) ? 2 : 0;
  if (lead < 0xf0) {
    const uint8_t low = lead == 0xe0 ? 0xa0 : 0x80;   // Excludes overlong forms.
    const uint8_t high = lead == 0xed ? 0x9f : 0xbf;  // Excludes surrogates.
    return continues(1, low, high) && continues(2) ? 3 : 0;
  }
  if (lead > 0xf4) return 0;
  const uint8_t low = lead == 0xf0 ? 0x90 : 0x80;
  const uint8_t high = lead == 0xf4 ? 0x8f : 0xbf;  // Excludes code points above U+10FFFF.
  return continues(1, low, high) && continues(2) && continues(3) ? 4 : 0;
}

}  // namespace

std::string Quoted(std::string_view bytes, size_t max_bytes) {
  std::string out = "\"";
  // Given the whole text, abseil would also escape the letters a to f and the digits after \xNN.
  for (const char c : bytes.substr(0, max_bytes)) {
    out += c == '\'' ? "'" : absl::CHexEscape({&c, 1});
  }
  return out + (bytes.size() > max_bytes ? "\"..." : "\"");
}

bool IsUtf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const size_t length = Utf8SequenceLength(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

std::string FormatBytes(uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{} byte{}", bytes, bytes == 1 ? "" : "s");
  constexpr std::array kUnits = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  size_t unit = 0;
  uint64_t one = 1024;
  while (unit + 1 < kUnits.size() && bytes / 1024 >= one) {
    one *= 1024;
    ++unit;
  }
  if (bytes % one == 0) return fmt::format("{} {}", bytes / one, kUnits[unit]);
  return fmt::format("{:.1f} {}", static_cast<double>(bytes) / static_cast<double>(one),
                     kUnits[unit]);
}

std::string FormatBytesBeside(uint64_t bytes, uint64_t other) {
  if (bytes == other || bytes < 1024) return FormatBytes(bytes);
  const auto looks_like = [](uint64_t size) {
    std::string text = FormatBytes(size);
    if (const size_t point = text.find(".0 "); point != std::string::npos) text.erase(point, 2);
    return text;
  };
  return looks_like(bytes) == looks_like(other) ? fmt::format("{} bytes", bytes)
                                                : FormatBytes(bytes);
}

ByteWriter& ByteWriter::String(std::string_view bytes) {
  KVD_CHECK_OP(<=, bytes.size(), size_t{std::numeric_limits<uint32_t>::max()});
  U32(static_cast<uint32_t>(bytes.size()));
  return Raw(bytes);
}

}  // namespace kvd
