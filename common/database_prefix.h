// The keys that a user means by a prefix. The stored names of databases 1 to 15 begin with
// kReservedPrefix, so by its letters alone a prefix such as "kv" would cover all of them.
//
// Pure. Threading: no shared state.
#pragma once

#include <string_view>

#include "common/reserved_keys.h"

namespace kvd {

// An empty prefix covers all databases. Any other stays in the database that it names.
[[nodiscard]] constexpr bool PrefixCovers(std::string_view prefix, std::string_view key) {
  return key.starts_with(prefix) &&
         (prefix.empty() || IsReservedKey(prefix) || !IsReservedKey(key));
}

}  // namespace kvd
