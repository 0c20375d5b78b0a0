// Decides whether an admin may replace the access policy by another one.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "common/refusal.h"
#include "server/security/identity.h"
#include "server/security/rules.h"

namespace kvd::security {

// BAD_REQUEST if a new entry can have no effect, as with a misspelt identity. UNSAFE_CHANGE if
// `caller` would lose the right `admin`, or if the files would decide again.
[[nodiscard]] std::optional<Refusal> RefuseChange(const Rules& before, const Rules& after,
                                                  const Identity& caller);

// One line for the log, without secrets.
[[nodiscard]] std::string SummarizeChange(const Rules& before, const Rules& after);

}  // namespace kvd::security
