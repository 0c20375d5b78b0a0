// The rules for a well-formed write, which hold for every protocol: its request id, its TTLs, and
// which conditions and expiry each action takes. Limits that depend on the cluster file or on the
// topology are checked later, by Admission.
//
// Pure functions.
#pragma once

#include <optional>

#include "common/refusal.h"
#include "server/node/core/operation.h"

namespace kvd::node {

// Returns nullopt if `operation` is well-formed, else BAD_REQUEST with the kv.proto field name.
[[nodiscard]] std::optional<Refusal> Validate(const Operation& operation);

}  // namespace kvd::node
