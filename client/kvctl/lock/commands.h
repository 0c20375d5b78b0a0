// kvctl lock and kvctl session, which run a command while they hold a client::Lock or a
// client::Session, and exit with that command's code.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec LockCommand();
[[nodiscard]] CommandSpec SessionCommand();

}  // namespace kvd::kvctl
