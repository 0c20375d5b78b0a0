// The commands that keep a copy of a prefix in another cluster, and compare it with its source.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec ReplicateCommand();
[[nodiscard]] CommandSpec CompareCommand();

}  // namespace kvd::kvctl
