// What a command demands before it destroys all keys. nullopt: it may go on.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string_view>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// Demands --confirm with the name of the cluster. An empty prefix is often a variable that is not
// set, so --yes is not enough for it. `danger`: "an empty prefix deletes all keys".
// REQUIRES: session.Cluster() is not null.
[[nodiscard]] std::optional<Failure> ConfirmCluster(Session& session, const CommandLine& line,
                                                    std::string_view danger);

}  // namespace kvd::kvctl
