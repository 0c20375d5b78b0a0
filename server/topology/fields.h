// Encodes the fields that this module's records share: node cards, node ids and lists. Readers
// return nullopt for malformed bytes.
//
// Counts are not trusted: reading stops at the end of the bytes, whatever a count claims.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/bytes.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// The card's feature level is encoded only if `with_level`. Otherwise it is read as
// kFirstFeatureLevel.
void WriteCard(ByteWriter& out, const NodeCard& card, bool with_level);
[[nodiscard]] std::optional<NodeCard> ReadCard(ByteReader& in, bool with_level);

void WriteNodes(ByteWriter& out, const std::vector<NodeId>& nodes);
[[nodiscard]] std::optional<std::vector<NodeId>> ReadNodes(ByteReader& in);

// ReadEach() reads `count` elements with `read`. ReadCounted() first reads the count from `in`.
template <typename Read>
[[nodiscard]] auto ReadEach(uint32_t count, Read read)
    -> std::optional<std::vector<typename decltype(read())::value_type>> {
  std::vector<typename decltype(read())::value_type> elements;
  for (uint32_t i = 0; i < count; ++i) {
    auto element = read();
    if (!element) return std::nullopt;
    elements.push_back(*std::move(element));
  }
  return elements;
}

template <typename Read>
[[nodiscard]] auto ReadCounted(ByteReader& in, Read read) -> decltype(ReadEach(0, read)) {
  const auto count = in.U32();
  if (!count) return std::nullopt;
  return ReadEach(*count, read);
}

}  // namespace kvd::topology
