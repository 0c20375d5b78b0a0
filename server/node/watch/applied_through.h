// Decides up to which time a watcher has all changes, once it has all that an owner has applied.
//
// That is not the present. The owner may have been replaced without knowing it. Entries that it has
// proposed may not be applied yet. And a transaction may be committed while its intent is open
// here.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>

#include "common/clock.h"
#include "server/node/core/watch.h"
#include "server/node/locks/lock_table.h"
#include "server/node/replicas/local_replica.h"

namespace kvd::node {

// Every change of the keys of `query` that was made before the returned time is applied at
// `replica`. nullopt if no such time is known, as on a follower.
[[nodiscard]] std::optional<Instant> AppliedThrough(const LocalReplica& replica,
                                                    const LockTable& locks, const WatchQuery& query,
                                                    Instant now);

}  // namespace kvd::node
