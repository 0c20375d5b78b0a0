// The command undo.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec UndoCommand();

}  // namespace kvd::kvctl
