// Reads a string that the Redis port has stored in parts.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/result.h"
#include "client/parts.h"

namespace kvd::kvctl {

// Returns the key as of one moment, with the whole string as its value and without parts. Returns
// nullopt if the key is not a large string at that moment. Fails if the string is incomplete.
Result<std::optional<client::KeyRoot>> ReadLargeString(WholeKeyReader& reader,
                                                       const std::string& key);

// The same for a key that was found to be a large string. Fails if it is none any more, or if
// `version` is set and the key now has another one.
Result<client::KeyRoot> ReadListedString(WholeKeyReader& reader, const std::string& key,
                                         std::optional<Version> version);

// The failure of a command that needs the value of a large collection with this root.
[[nodiscard]] Failure MoreThanOneValue(std::string_view key, std::string_view root);

}  // namespace kvd::kvctl
