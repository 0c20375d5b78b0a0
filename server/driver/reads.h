// The reads of the store that need not wait for the applier. A node asks for a value only when the
// entries that it must reflect are applied, so these reads need no order.
//
// Pure but for the store. Threading: any thread.
#pragma once

#include <optional>

#include "common/clock.h"
#include "server/driver/report.h"
#include "server/node/core/effects.h"
#include "server/partition/state_machines.h"

namespace kvd::driver {

using Pass = storage::ReadGate::Pass;

// Frees the value, unless the job asks for it.
void OmitUnwanted(const node::ReadJob& job, std::optional<storage::StoredValue>& found);

// Reads a key from memory without blocking; nullopt if it is not there.
[[nodiscard]] std::optional<storage::KnownValue> Peek(const partition::StateMachines& machines,
                                                      const node::ReadJob& job);

// Reads a key, and may wait for the disk. The result is ABORTED if the job's deadline has passed,
// or if its replica was replaced, removed or halted since `pass` was taken.
//
// REQUIRES: the pass was taken before any later job of the node was queued. A job that gets no pass
// is for the DiskWorker.
[[nodiscard]] ReadResult LookUp(const partition::StateMachines& machines, const node::ReadJob& job,
                                const Pass& pass, Instant now);

// The same two for chosen parts of a key.
[[nodiscard]] std::optional<node::FoundParts> Peek(const partition::StateMachines& machines,
                                                   const node::PartsJob& job);
[[nodiscard]] PartsResult LookUp(const partition::StateMachines& machines,
                                 const node::PartsJob& job, const Pass& pass, Instant now);

// Verifies the files of a replica, and reads all its data. May take hours.
[[nodiscard]] node::CheckResult CheckReplica(
    const storage::Store& store, const node::CheckJob& job,
    const storage::IsCancelled& is_cancelled = [] { return false; });

}  // namespace kvd::driver
