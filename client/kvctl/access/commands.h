// The command that shows and changes who may do what.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec AccessCommand();

}  // namespace kvd::kvctl
