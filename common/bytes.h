// Formats bytes for people, and provides the building blocks of every record that kvd writes to
// disk: little-endian integers and length-prefixed strings. Each record format, with its format
// byte and checksum, is defined by the module that uses it.
//
// Pure. Threading: values; a writer or reader is confined to its owner.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace kvd {

// Quotes `bytes` for a log line or terminal. Bytes other than printable ASCII are escaped as in C:
// \n, \r, \t or \xNN. Input longer than `max_bytes` is truncated, with an ellipsis.
[[nodiscard]] std::string Quoted(std::string_view bytes, size_t max_bytes = 64);

// True if `bytes` is well-formed UTF-8 (Unicode 15, table 3-7: no surrogates, no overlong forms).
[[nodiscard]] bool IsUtf8(std::string_view bytes);

// Formats a size: "1 MiB", "6.0 MiB", "512 bytes". Exact multiples of a unit have no fraction.
[[nodiscard]] std::string FormatBytes(uint64_t bytes);

// Like FormatBytes(), but prints the exact count if rounding would make `bytes` look equal to
// `other`: "4097 bytes" next to "4 KiB".
[[nodiscard]] std::string FormatBytesBeside(uint64_t bytes, uint64_t other);

class ByteWriter {
 public:
  ByteWriter() = default;

  // Appends to `bytes`.
  explicit ByteWriter(std::string bytes) : bytes_(std::move(bytes)) {}

  ByteWriter& U8(uint8_t value) { return Integers(value); }
  ByteWriter& U32(uint32_t value) { return Integers(value); }
  ByteWriter& U64(uint64_t value) { return Integers(value); }

  // Appends each value in little-endian order, with the width of its type.
  template <std::unsigned_integral... T>
  ByteWriter& Integers(T... values) {
    std::array<char, (sizeof(T) + ...)> bytes;  // NOLINT(*-member-init): filled at once.
    char* at = bytes.data();
    ((at = Store(at, values)), ...);
    return Raw({bytes.data(), bytes.size()});
  }

  // Appends a u32 length, then `bytes`. REQUIRES: fewer than 2^32 bytes.
  ByteWriter& String(std::string_view bytes);

  // Appends `bytes` without a length prefix.
  ByteWriter& Raw(std::string_view bytes) {
    const size_t size = bytes_.size() + bytes.size();
    if (size > bytes_.capacity()) Reserve(std::max({size, 2 * bytes_.capacity(), kFirstBytes}));
    bytes_.append(bytes);
    return *this;
  }

  ByteWriter& Reserve(size_t bytes) {
    bytes_.reserve(bytes);
    return *this;
  }

  [[nodiscard]] const std::string& bytes() const { return bytes_; }
  [[nodiscard]] std::string Take() { return std::move(bytes_); }

 private:
  // Size of the first heap allocation. Most records fit in it.
  static constexpr size_t kFirstBytes = 192;

  template <typename T>
  static char* Store(char* at, T value) {
    std::memcpy(at, &value, sizeof(T));
    if constexpr (std::endian::native == std::endian::big) std::reverse(at, at + sizeof(T));
    return at + sizeof(T);
  }

  std::string bytes_;
};

// Reads the fields of a record. A read past the end returns nullopt, and so do all later reads. A
// decoder therefore only needs to check exhausted() once, at the end.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  // A call would return the optional through memory, which costs more than the read.
  [[gnu::always_inline]] std::optional<uint8_t> U8() { return Integer<uint8_t>(); }
  [[gnu::always_inline]] std::optional<uint32_t> U32() { return Integer<uint32_t>(); }
  [[gnu::always_inline]] std::optional<uint64_t> U64() { return Integer<uint64_t>(); }

  // Reads a u32 length and that many bytes. The result points into the reader's input.
  std::optional<std::string_view> String() {
    const auto size = U32();
    if (!size) return std::nullopt;
    return Raw(*size);
  }

  std::optional<std::string_view> Raw(size_t size) {
    if (!ok_ || rest_.size() < size) {
      ok_ = false;
      return std::nullopt;
    }
    const std::string_view field = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return field;
  }

  [[nodiscard]] std::string_view rest() const { return rest_; }

  // True if every byte was read and nothing was missing.
  [[nodiscard]] bool exhausted() const { return ok_ && rest_.empty(); }
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  template <typename T>
  [[gnu::always_inline]] std::optional<T> Integer() {
    const auto raw = Raw(sizeof(T));
    if (!raw) return std::nullopt;
    std::array<char, sizeof(T)> bytes{};
    std::memcpy(bytes.data(), raw->data(), sizeof(T));
    if constexpr (std::endian::native == std::endian::big) std::ranges::reverse(bytes);
    return std::bit_cast<T>(bytes);
  }

  std::string_view rest_;
  bool ok_ = true;
};

// Appends seven bits in each byte, the lowest first.
inline void WriteVarint(uint64_t number, ByteWriter& out) {
  std::array<char, 10> bytes{};
  size_t size = 0;
  for (; number >= 0x80; number >>= 7U) bytes[size++] = static_cast<char>(number | 0x80U);
  bytes[size++] = static_cast<char>(number);
  out.Raw({bytes.data(), size});
}

// Check `in.ok()` afterwards.
inline uint64_t ReadVarint(ByteReader& in) {
  uint64_t number = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    const uint64_t byte = in.U8().value_or(0);
    number |= (byte & 0x7fU) << shift;
    if (byte < 0x80) break;
  }
  return number;
}

}  // namespace kvd
