// Merges two writes of one group that follow one another. A batch of the log thus holds one write
// per group, however much a group asked for while the previous batch was being synced.
//
// Pure. Threading: no shared state.
#pragma once

#include "server/storage/log.h"

namespace kvd::storage {

// Merges `next` into `into`, so that appending the result has the same effect as appending both in
// turn. The later hard state wins. Entries of `next` replace those of `into` from their index on. A
// reset discards all earlier entries, and a removal discards everything earlier. REQUIRES: both
// writes are of one group, and `next` may follow `into` (see Log::Append()).
void Merge(GroupWrite& into, GroupWrite&& next);

}  // namespace kvd::storage
