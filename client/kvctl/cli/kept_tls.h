// `context add` with a saved name keeps the TLS files that its line does not replace. That is right
// if a cluster has moved, and wrong if the name is given to another cluster, as scripts for 0.10.0
// do. The cluster may be down at that time, so later commands find out:
//
// - If it answers with the files, they are confirmed, and are never left out afterwards.
// - If it answers only without them, the command warns and leaves them out. That is not saved.
//
// Leaving them out never means plaintext to another machine, unless the user has allowed it.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// Call this before the session connects. `shell` is null outside a shell.
void CheckKeptTls(Session& session, const CommandLine& line, ShellState* shell);

}  // namespace kvd::kvctl
