// kvctl rolling, which runs a command that restarts a node for one node after another.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec RollingCommand();

}  // namespace kvd::kvctl
