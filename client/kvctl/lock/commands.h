// kvctl lock, which runs a command while it holds a client::Lock and exits with that command's
// code.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec LockCommand();

}  // namespace kvd::kvctl
