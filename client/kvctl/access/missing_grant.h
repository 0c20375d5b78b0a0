// Tells an admin who has filled a cluster that its programs still need a grant. A new cluster gives
// clients nothing, and a copy does not bring the rules of its source.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// Prints the grant to run if no client may use any key that begins with `prefix`. Says nothing if
// it cannot read the rules, as without mutual TLS or the right admin. `into` is what a
// restore puts before each name.
// REQUIRES: the session is connected.
void NoteIfNoClientMayUse(Session& session, std::string prefix, const std::string& into = "");

}  // namespace kvd::kvctl
