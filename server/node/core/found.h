// The value of a key, as a read returns it.
//
// Pure values.
#pragma once

#include <cstdint>
#include <string>

#include "common/clock.h"
#include "common/types.h"

namespace kvd::node {

struct Found {
  std::string value;
  Version version = 0;
  UnixMillis expires_at = 0;  // When the key expires; 0: never.
  uint64_t expires_in_ms = 0;

  friend bool operator==(const Found&, const Found&) = default;
};

}  // namespace kvd::node
