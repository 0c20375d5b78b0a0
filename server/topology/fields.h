// Encodes the fields and lists that this module's records share. A reader returns zeros beyond the
// end of the bytes, so its caller must check the ByteReader afterwards.
//
// Counts are not trusted: reading stops at the end of the bytes, whatever a count claims.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/bytes.h"
#include "common/uuid.h"

namespace kvd::topology {

[[nodiscard]] inline Uuid ReadUuid(ByteReader& in) {
  return Uuid::FromBytes(in.Raw(16).value_or("")).value_or(Uuid());
}

[[nodiscard]] inline std::string ReadText(ByteReader& in) {
  return std::string(in.String().value_or(""));
}

// ReadEach() reads `count` elements with `read`. ReadCounted() first reads the count from `in`.
[[nodiscard]] auto ReadEach(ByteReader& in, uint32_t count, auto read) {
  std::vector<decltype(read(in))> elements;
  for (; count > 0 && in.ok(); --count) elements.push_back(read(in));
  return elements;
}

[[nodiscard]] auto ReadCounted(ByteReader& in, auto read) {
  return ReadEach(in, in.U32().value_or(0), read);
}

void WriteCounted(ByteWriter& out, const auto& elements, auto write) {
  out.U32(static_cast<uint32_t>(elements.size()));
  for (const auto& element : elements) write(out, element);
}

}  // namespace kvd::topology
