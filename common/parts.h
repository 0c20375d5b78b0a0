// A key may own parts: numbered, opaque values that share its version, lock and expiry time. They
// hold the pages of large collections. server/partition/README.md has the rules.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace kvd {

using PartNumber = uint64_t;

struct Part {
  PartNumber number = 0;
  std::optional<std::string> value = {};  // nullopt: the part is absent, or was removed.

  // Approximate size in memory, which is more than in a message or a write.
  [[nodiscard]] uint64_t bytes() const { return sizeof(Part) + (value ? value->size() : 0); }

  friend bool operator==(const Part&, const Part&) = default;
};

}  // namespace kvd
