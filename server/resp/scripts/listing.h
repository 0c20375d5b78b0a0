// KEYS and SCAN within a script. As in MULTI, a walk lists the keys just before the round, and the
// list is amended by what the script has written. A script that asks for more than was listed is
// undone, and runs again after a further walk.
//
// In 0.10.0 SCAN returned all keys, so scripts of that time ignore its cursor. A script *uses* a
// cursor if its digits are in the arguments of a command or in the result. If the cursor of a first
// page stays unused, the script runs again with that page empty: it may only have found what it
// looked for. If it still ignores the cursor, it runs with all keys. If those exceed a limit, a
// script that names a COUNT gets its page after all, and any other gets the error.
//
// Pure. Threading: no shared state.
#pragma once

#include <string_view>

#include "server/resp/commands/command.h"

namespace kvd::resp {

// Like FindCommand(), but it has other rows for those two.
[[nodiscard]] const Command* FindCommandOfScript(std::string_view name);

// Call this before each command of a script. It may undo the task.
void NoteUsedCursors(const Words& words, Workspace& workspace);

// Call this when a script has ended. It undoes the task if the script needs another listing.
void ReviewListings(const Reply& result, bool has_exceeded_limit, Workspace& workspace);

}  // namespace kvd::resp
