// Reads a string that the Redis port has stored in parts.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>

#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/result.h"
#include "client/parts.h"

namespace kvd::kvctl {

// Returns the key as of one moment, with the whole string as its value and without parts. Returns
// nullopt if the key is not a large string at that moment. Fails if the string is incomplete.
Result<std::optional<client::KeyRoot>> ReadLargeString(WholeKeyReader& reader,
                                                       const std::string& key);

}  // namespace kvd::kvctl
