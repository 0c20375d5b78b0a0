// KEYS and SCAN within a script. As in MULTI, a walk lists the keys just before the round, and the
// list is amended by what the script has written. A script that asks for more than was listed is
// undone, and runs again after a further walk.
//
// Pure. Threading: no shared state.
#pragma once

#include <string_view>

#include "server/resp/commands/command.h"

namespace kvd::resp {

// Like FindCommand(), but it has other rows for those two.
[[nodiscard]] const Command* FindCommandOfScript(std::string_view name);

}  // namespace kvd::resp
