// Numbers of Lua as bytes, for cmsgpack and struct.
//
// Pure. Threading: no shared state.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "server/resp/scripts/lua_stack.h"

namespace kvd::resp {

enum class NumberFormat : uint8_t { kUnsigned, kSigned, kFloat };

// A float has 4 or 8 bytes. An integer wraps around, and its bytes beyond the eighth are 0.
inline void PackNumber(double number, NumberFormat format, size_t size, std::endian order,
                       TextBuilder& out) {
  uint64_t bits =
      format == NumberFormat::kFloat ? std::bit_cast<uint64_t>(number) : WrapToInteger(number);
  if (format == NumberFormat::kFloat && size == sizeof(float)) {
    bits = std::bit_cast<uint32_t>(static_cast<float>(number));
  }
  for (size_t i = 0; i < size; ++i) {
    const size_t place = order == std::endian::little ? i : size - 1 - i;
    out.Append(static_cast<char>(place < sizeof bits ? bits >> (8 * place) : 0));
  }
}

[[nodiscard]] inline double UnpackNumber(std::string_view bytes, NumberFormat format,
                                         std::endian order) {
  uint64_t bits = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const auto byte =
        static_cast<uint8_t>(bytes[order == std::endian::big ? i : bytes.size() - 1 - i]);
    if (i == 0 && format == NumberFormat::kSigned && byte >= 0x80) bits = ~bits;
    bits = bits << 8U | byte;
  }
  if (format == NumberFormat::kUnsigned) return static_cast<double>(bits);
  if (format == NumberFormat::kSigned) return static_cast<double>(static_cast<int64_t>(bits));
  if (bytes.size() == sizeof(float)) return std::bit_cast<float>(static_cast<uint32_t>(bits));
  return std::bit_cast<double>(bits);
}

}  // namespace kvd::resp
