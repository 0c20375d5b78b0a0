// The rules for a well-formed write, which hold for every protocol: its request id, its TTLs, and
// which conditions and expiry each action takes. Limits that depend on the cluster file or on the
// topology are checked later, by Admission.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "common/refusal.h"
#include "server/node/core/operation.h"

namespace kvd::node {

// Returns nullopt if `operation` is well-formed, else BAD_REQUEST with the kv.proto field name.
[[nodiscard]] std::optional<Refusal> Validate(const Operation& operation);

// The number of keys of an atomic read, or of the writes of any other operation. Each event of an
// append counts.
[[nodiscard]] size_t CountItems(const Operation& operation);

// How many items a client other than the Redis port may put into the operation.
[[nodiscard]] size_t MaxItemsOf(const Operation& operation);

// The refusal of a batch, a transaction or an atomic read that has no item, or more than `most`.
[[nodiscard]] Refusal WrongItemCount(const Operation& operation, size_t most);

// Refuses what only the Redis port may ask for: more items than MaxItemsOf(), and messages.
[[nodiscard]] std::optional<Refusal> RefuseIfOnlyForPort(const Operation& operation);
[[nodiscard]] std::optional<Refusal> RefuseIfMessage(std::string_view key);

}  // namespace kvd::node
