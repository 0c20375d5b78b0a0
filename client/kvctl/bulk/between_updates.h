// Picks the moment at which a backup or an export reads the keys of a standby. The copy writes each
// update with many separate writes, so only a moment between two updates shows whole transactions.
//
// Threading: confined to one thread at a time.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/client.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "common/standby.h"

namespace kvd::kvctl {

// The standbys that share keys with `range`, and that a copy may still write.
[[nodiscard]] std::vector<Standby> StandbysIn(const client::KeyRange& range,
                                              const client::ClusterStatus& status);

// Fixes the state that a command is going to read. Returns the error if that has failed.
using TakeState = absl::FunctionRef<std::optional<client::Error>()>;

// Calls `take` until one call has fallen between two updates of every standby, and then returns
// nullopt. For an admin, the copies pause meanwhile. The caller decides whether to repeat an error.
//
// Returns a refusal, which names `override_option`, if a standby is incomplete or no such moment
// comes. REQUIRES: the session is connected.
[[nodiscard]] client::Result<std::optional<Failure>> TakeBetweenUpdates(
    Session& session, std::span<const Standby> standbys, std::string_view override_option,
    TakeState take);

}  // namespace kvd::kvctl
