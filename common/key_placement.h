// Which partition a key belongs to. The rule is fixed when a cluster is founded.
//
// In a cluster with key tags, a key that has a tag is placed by that tag alone. `cart:{u42}` and
// `total:{u42}` then share a partition, so one batch can write both.
//
// Pure. Threading: values.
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
  uint32_t partitions = 1;  // A power of two.
  bool tags = false;

  // The tag that places `key`; nullopt: the whole key does.
  [[nodiscard]] std::optional<std::string_view> TagOf(std::string_view key) const;

  [[nodiscard]] PartitionId PartitionOf(std::string_view key) const;

  // The partition of all keys that begin with `prefix`, if the prefix holds a whole tag.
  [[nodiscard]] std::optional<PartitionId> PartitionOfPrefix(std::string_view prefix) const;

  // The base of a request id is an index of the key's partition. A client that does not know tags
  // takes it from the wrong partition, and a base that is too high lets a retry apply twice. For a
  // key that is placed by its tag, a base therefore counts only if its highest bit is set.
  [[nodiscard]] Index BaseFromIndex(std::string_view key, Index index) const;
  [[nodiscard]] Index IndexFromBase(std::string_view key, Index base) const;

  friend bool operator==(const KeyPlacement&, const KeyPlacement&) = default;
};

}  // namespace kvd
