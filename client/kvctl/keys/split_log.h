// Warns of a prefix that would copy the events of a log without its counter.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// The prefix LOG/ covers the events of a log, but not the key LOG. This sends requests only if the
// prefix has that form, and says nothing if they fail. REQUIRES: the session is connected.
void WarnIfPrefixSplitsLog(Session& session, const std::string& prefix);

}  // namespace kvd::kvctl
