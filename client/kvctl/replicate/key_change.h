// The changes that a copy writes to its target.
//
// Pure. Threading: no shared state.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/clock.h"

namespace kvd::kvctl {

struct KeyChange {
  std::optional<std::string> value{};  // nullopt: delete the key.
  UnixMillis expires_at_ms = 0;        // 0: the key does not expire.
  bool has_parts = false;              // The key is a large collection, and `value` is empty.
};

// One change per key. Their order matters only for event logs (log_order.h).
using KeyChanges = std::map<std::string, KeyChange>;

}  // namespace kvd::kvctl
