// The commands that copy keys to and from files.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec ExportCommand();
[[nodiscard]] CommandSpec ImportCommand();

}  // namespace kvd::kvctl
