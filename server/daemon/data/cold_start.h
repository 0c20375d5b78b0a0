// The first start on data whose feature level is below kLowestLevel.
//
// This build writes formats that the nodes of such a cluster cannot read, so it must not run beside
// them. A node cannot find that out by itself, because a silent peer may be stopped, cut off or
// lost for good. The operator therefore states it with --all-nodes-stopped. A cluster of one member
// needs no such statement.
//
// The node then stores its topology at kLowestLevel, before it opens the log. From then on older
// releases refuse the directory, and further starts need no flag. A crash before that write leaves
// the data as the older release stored it.
//
// Threading: no shared state.
#pragma once

#include "common/log.h"
#include "common/status.h"
#include "server/daemon/setup/setup.h"
#include "server/storage/data_dir.h"

namespace kvd::daemon {

// Fails with FAILED_PRECONDITION if the node's data needs a cold start that `setup` does not allow.
// It changes nothing, and leaves all other faults of the directory to those who open it.
[[nodiscard]] Status CheckColdStart(const Setup& setup);

// Makes the same check on the locked directory, and stores the lifted topology if it is too old.
[[nodiscard]] Status LiftStoredTopology(storage::DataDir& dir, const Setup& setup, Logger& logger);

}  // namespace kvd::daemon
