// The commands that keep a copy of a prefix in another cluster, compare it, and promote it.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec ReplicateCommand();
[[nodiscard]] CommandSpec CompareCommand();
[[nodiscard]] CommandSpec PromoteCommand();

}  // namespace kvd::kvctl
