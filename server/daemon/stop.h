// `kvd --stop`: ends the node that has locked its data directory, however it was started.
//
// Threading: no shared state.
#pragma once

#include "server/daemon/process/failure.h"
#include "server/daemon/process/options.h"

namespace kvd::daemon {

// Stops the node that `line` describes, and waits until it exits. Succeeds only if the node does
// not run afterwards. --pid-file names the process instead, and so does the default pid file for
// --dev, whose data has no fixed place.
[[nodiscard]] OrFailure<Ended> StopNode(const NodeCommandLine& line);

}  // namespace kvd::daemon
