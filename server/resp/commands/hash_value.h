// How a hash is stored as one value: 16 fixed bytes, then each field and its value as a u32 length
// and bytes, in the order of the fields. To the rest of kvd it is a value like any other.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"

namespace kvd::resp {

// Its views point into the stored value, or into the words of a command.
using Hash = absl::btree_map<std::string_view, std::string_view>;

[[nodiscard]] bool IsHash(std::string_view value);

// The name of the value's type in Redis.
[[nodiscard]] inline std::string_view TypeOf(std::string_view value) {
  return IsHash(value) ? "hash" : "string";
}

[[nodiscard]] std::string EncodeHash(const Hash& hash);

// nullopt if the value is no hash, or a malformed one.
[[nodiscard]] std::optional<Hash> DecodeHash(std::string_view value);

}  // namespace kvd::resp
