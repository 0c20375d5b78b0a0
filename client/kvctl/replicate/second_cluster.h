// What `replicate` and `compare` share: the --to options that name the target, its session, and
// the checks that compare the two clusters' ids and clocks.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <initializer_list>
#include <memory>
#include <vector>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/uuid.h"

namespace kvd::kvctl {

// A smaller difference between the clusters' clocks may be the time that it took to read them.
inline constexpr Duration kClockTolerance = std::chrono::seconds(5);

// The --to options, followed by the command's `own`.
[[nodiscard]] std::vector<OptionSpec> WithTargetOptions(std::initializer_list<OptionSpec> own);

// Connects `session`, which is that of the source, and returns a connected session of the target.
// The latter has no time limit. Sends nothing.
Result<std::unique_ptr<Session>> ConnectBoth(Session& session, const CommandLine& line);

// Asks for the id of the session's cluster. Refused with NODE_JOINING until it is founded.
client::Result<Uuid> AskClusterId(const Session& session, Duration timeout);

// Fails with a usage error if the ids are equal.
Result<> CheckTwoClusters(const CommandLine& line, const Uuid& source, const Uuid& target);

}  // namespace kvd::kvctl
