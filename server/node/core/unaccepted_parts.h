// Keeps the value of a key with parts (common/parts.h) from clients that do not know parts. They
// would take that root for the whole key, and make a copy that lacks its data.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>

#include "common/refusal.h"
#include "server/node/core/operation.h"
#include "server/node/core/watch.h"

namespace kvd::node {

// Replaces `result` by a refusal if it has such a value, and `operation` does not accept parts.
void WithholdParts(const Operation& operation, Result& result);

// Returns a refusal if an event of `update` is of such a key.
[[nodiscard]] std::optional<Refusal> RefuseIfHasParts(const WatchUpdate& update);

}  // namespace kvd::node
