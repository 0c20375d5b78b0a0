// --if-lock-held: `kvctl lock` passes the guard of its lock to its command in KVCTL_LOCK_GUARD, and
// a kvctl that the command runs adds it to a write.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "client/client.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/settings.h"

namespace kvd::kvctl {

inline constexpr OptionSpec kIfLockHeld{.name = "if-lock-held",
                                        .text = "under kvctl lock: only if it is still held"};

// The variable for the command's environment, as NAME=VALUE.
[[nodiscard]] std::string GuardVariable(const client::BatchItem& guard);

// Returns nullopt without --if-lock-held. With it, fails unless the variable has a guard.
Result<std::optional<client::BatchItem>> GuardOf(const Settings& settings, const CommandLine& line);

[[nodiscard]] Failure GuardFailed(const client::BatchItem& guard);

}  // namespace kvd::kvctl
