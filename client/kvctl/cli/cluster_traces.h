// Looks for signs that the user of this machine has a cluster, other than one of `kvd --dev`.
//
// Threading: no shared state.
#pragma once

#include <string>

#include "client/kvctl/cli/contexts.h"

namespace kvd::kvctl {

// Whether there is a saved context, a cluster file that kvd would find, the data of a service or of
// the demo, or the log of a node that was started with --background.
[[nodiscard]] bool HasTracesOfCluster(const Variables& environment);

// The cluster file that kvd would read without --config. Empty if there is none.
[[nodiscard]] std::string ClusterFileOfKvd(const Variables& environment);

}  // namespace kvd::kvctl
