// Reads two clusters for `compare`: it merges their scans, and reads the unequal keys again after
// the lag (comparison.h). It holds two pages of each cluster and a bounded number of suspects.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/replicate/comparison.h"
#include "common/clock.h"

namespace kvd::kvctl {

// The session of the source is the command's own. REQUIRES: both sessions are connected.
Result<Comparison> CompareClusters(Session& source, Session& target, const std::string& prefix,
                                   Duration lag);

}  // namespace kvd::kvctl
