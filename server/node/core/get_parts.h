// The read by which the Redis port gets chosen parts of a key (common/parts.h). Copies read all
// parts with a Scan instead.
//
// Pure values.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "common/parts.h"
#include "common/types.h"

namespace kvd::node {

// It heeds neither locks nor expiry, because its caller has read the key before.
struct GetParts {
  static constexpr size_t kMaxNumbers = 4096;

  std::string key;
  std::vector<PartNumber> numbers = {};  // At least one, in any order.
  bool stale = false;                    // As in Get.

  friend bool operator==(const GetParts&, const GetParts&) = default;
};

struct FoundParts {
  // The key's version after the parts were read; 0: it is absent. If the caller had seen this
  // version before it asked, and the read was not stale, then the parts are those of this version.
  Version version = 0;

  // For the first of the numbers, in their order: at least one, and those that fit kMaxReadBytes.
  std::vector<Part> parts = {};

  friend bool operator==(const FoundParts&, const FoundParts&) = default;
};

}  // namespace kvd::node
