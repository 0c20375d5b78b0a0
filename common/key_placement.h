// Which partition a key belongs to. The rule is fixed when a cluster is founded.
//
// In a cluster with key tags, a key that has a tag is placed by that tag alone. `cart:{u42}` and
// `total:{u42}` then share a partition, so one batch can write both.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/types.h"

namespace kvd {

// The bytes between the first `{` of `key` and the next `}`. nullopt: a brace is missing, or
// nothing is between them.
[[nodiscard]] std::optional<std::string_view> KeyTagOf(std::string_view key);

struct KeyPlacement {
  uint32_t partitions = 1;  // The number of partitions, a power of two.
  bool tags = false;

  // The tag that determines the partition of `key`; nullopt if the entire key is hashed.
  [[nodiscard]] std::optional<std::string_view> TagOf(std::string_view key) const;

  [[nodiscard]] PartitionId PartitionOf(std::string_view key) const;

  // The partition of all keys that begin with `prefix`, if the prefix contains a complete tag.
  [[nodiscard]] std::optional<PartitionId> PartitionOfPrefix(std::string_view prefix) const;

  // These convert between a log index and RequestId::base, a position in the partition's log from
  // before the write was first sent. A base that is too high could let a retry be applied twice. A
  // client that does not know about tags would take the base of a tagged key from the wrong
  // partition. Clients that know about tags therefore set the highest bit of such a base, and a
  // tagged key's base without that bit is treated as 0.
  [[nodiscard]] Index BaseFromIndex(std::string_view key, Index index) const;
  [[nodiscard]] Index IndexFromBase(std::string_view key, Index base) const;

  friend bool operator==(const KeyPlacement&, const KeyPlacement&) = default;
};

}  // namespace kvd
