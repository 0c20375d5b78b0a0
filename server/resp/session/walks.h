// The commands that go through the keys of a database: KEYS, SCAN, RANDOMKEY, DBSIZE,
// and those of flush.h. They are made of scans. Only KEYS and DBSIZE show one state, from one
// atomic page or else from a snapshot. In MULTI, KEYS and DBSIZE scan before the round, which then
// amends their replies by what the transaction does to its own keys. For a script, and for a
// transaction that may write, the walks also fill in Task::listed_ranges.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include "absl/functional/any_invocable.h"
#include "server/resp/session/cursors.h"
#include "server/resp/session/key_counter.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

// Runs the task's walks in turn, and then calls `ended`, never within this call. An EXEC or a
// script gets a reply only if one of them has failed. Release the task's `walk_memory` from
// `memory` when the task has ended. The walk of a cancelled task fails before its next page.
void RunWalks(Task& task, Backend& backend, Cursors& cursors, KeyCounter& counter,
              MemoryPool& memory, absl::AnyInvocable<void()> ended);

}  // namespace kvd::resp
