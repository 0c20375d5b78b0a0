// Asks the cluster that a restore writes to about its keys and versions.
//
// Threading: confined to the main thread. All functions need a connected session.
#pragma once

#include "client/answers.h"
#include "client/kvctl/backup/restore_source.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "common/types.h"

namespace kvd::kvctl {

// Whether every key of the cluster equals one that the restore would write, as after an interrupted
// run of it. False if the cluster does not tell. Fails if the backup cannot be read.
Result<bool> HasOnlyRestoredKeys(Session& session, const ClusterClock& clock,
                                 RestoreSource& source);

// Returns a number below all versions that the cluster will give.
[[nodiscard]] Index VersionFloorOf(Session& session, const client::ClusterStatus& cluster);

}  // namespace kvd::kvctl
