// The command that keeps a copy of a prefix in another cluster.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec ReplicateCommand();

}  // namespace kvd::kvctl
