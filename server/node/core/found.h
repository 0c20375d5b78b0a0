// The value of a key, as a read returns it.
//
// Pure values.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "common/clock.h"
#include "common/types.h"
#include "server/storage/store.h"

namespace kvd::node {

struct Found {
  std::string value;
  Version version = 0;
  UnixMillis expires_at = 0;  // When the key expires; 0: never.
  uint64_t expires_in_ms = 0;
  bool has_parts = false;

  friend bool operator==(const Found&, const Found&) = default;
};

[[nodiscard]] inline Found FoundOf(storage::StoredValue&& stored, uint64_t expires_in_ms = 0) {
  return {std::move(stored.value), stored.version, stored.expires_at, expires_in_ms,
          stored.has_parts()};
}

}  // namespace kvd::node
