// Keeps the data of an outvoted replica from leaving its node.
//
// Every read of stored data is a job in the node's Effects: gets, parts, pages of scans and
// backups, events for watchers, and chunks of Raft snapshots. A job for a replica that may not
// serve never reaches the disk. It fails like the read of a damaged block, so its request goes to
// another replica.
//
// Pure. Threading: confined to the node.
#pragma once

#include "common/clock.h"
#include "server/node/core/effects.h"
#include "server/node/node.h"

namespace kvd::node {

// Removes such jobs from `effects`, and reports DATA_LOSS to `node` for each. Returns whether there
// were any. The node may then have made new jobs.
[[nodiscard]] bool FailQuarantinedReads(Node& node, Effects& effects, Instant now);

}  // namespace kvd::node
