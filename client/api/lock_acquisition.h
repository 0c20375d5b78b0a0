// Takes a lock, and waits for it: first behind the other threads of the client, then for the key.
//
// Threading: blocks the calling thread.
#pragma once

#include "client/api/lock_keeper.h"
#include "client/core/lock_queues.h"
#include "client/lock.h"

namespace kvd::client {

// Completes `lease`, of which key, value and TTL are set. Returns false if somebody else still
// holds the lock when the wait is over.
Result<bool> AcquireLease(const Client& client, const LockOptions& options,
                          LockQueues::Place& place, Lease& lease);

}  // namespace kvd::client
