// Computes how a write changes a group's extent (its log's index range, term and vote). Every
// implementation of Log uses this. An invalid write (a gap, a lower term, truncation beyond the
// last entry) aborts the process.
//
// Pure. Threading: no shared state.
#pragma once

#include "server/storage/log.h"

namespace kvd::storage {

// Returns `extent` after `write`. REQUIRES: `write` meets the preconditions of Log::Append().
[[nodiscard]] GroupExtent Extended(GroupExtent extent, const GroupWrite& write);

// The extent after the replica `removed` is removed. It is empty except for that replica's id,
// which must never be used again. REQUIRES: removed >= extent.replica.
[[nodiscard]] GroupExtent Without(const GroupExtent& extent, ReplicaId removed);

// The extent after dropping the entries up to and including `through`; unchanged if they are gone
// already. `term` is the term of entry `through`. REQUIRES: through <= extent.last.
[[nodiscard]] GroupExtent Truncated(GroupExtent extent, Index through, Term term);

// Whether `write` changes nothing. An empty write does not create its group.
[[nodiscard]] bool IsEmpty(const GroupWrite& write);

// The OUT_OF_RANGE error for a read of entries that are not, or no longer, in the log.
[[nodiscard]] Status NotInLog(GroupId group, Index from, Index to);

}  // namespace kvd::storage
