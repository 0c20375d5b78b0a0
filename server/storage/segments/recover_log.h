// Reads the segments of a log and decides whether they are intact, end in a write that a crash
// tore, or are damaged. Damage is refused, and no segment is changed then. Of old segments
// (old_segment.h) only the index files are read, so their damage shows when an entry is read.
//
// A batch is written only after the previous batch is durable. So after a crash only the last batch
// may be incomplete, and it is truncated. An incomplete batch that is followed by another batch is
// damage, as is any incomplete batch after a clean stop, which is a batch of its own. After a
// crash, the recovered log is durable on return.
//
// After a crash, two kinds of damage look like a torn write: damage to an acknowledged last batch,
// and the loss of all batches from some offset on, as when the last sectors read as zeros again.
// Such a disk has lost synced writes, which only the other replicas still have.
//
// Threading: confined to the opener of the log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "server/storage/segments/log_index.h"
#include "server/storage/segments/segment_file.h"
#include "server/storage/segments/segment_set.h"

namespace kvd::storage {

struct Recovered {
  LogIndex index;
  SegmentSet segments;                 // Segments with batches; none if the log is new.
  std::shared_ptr<SegmentFile> ready;  // The next, empty segment, if already prepared.
  std::vector<std::string> spares;
  uint64_t last_batch = 0;
  std::optional<std::string> cut;  // A message for the operator, if a torn write was truncated.
};

struct RecoveryOptions {
  bool last_stop_was_clean = false;
  bool must_exist = false;
  uint32_t recent_segments = UINT32_MAX;
};

// Recovers the log in the folder `path`, as empty if it is missing. Errors as for OpenSegmentLog().
[[nodiscard]] StatusOr<Recovered> RecoverLog(const std::string& path,
                                             const RecoveryOptions& options);

}  // namespace kvd::storage
