// The log on disk: batches of all groups, one after another, in files that are written in order and
// dropped in order. A batch is one write and one fdatasync.
//
// Each file (segment) begins with the index range, term and vote of every group. The segments
// before it can therefore be dropped as soon as they hold no needed entry. A few entries of a quiet
// group could keep old segments alive. So if the segments take more than twice the space of the
// needed entries, the entries of the oldest segment are copied into the next batches.
//
// The log may hold many GiB. Only the recent segments are open, have the places of their entries in
// memory, and are read at a start. The others have index files (old_segment.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/clock.h"
#include "common/status.h"
#include "server/storage/log.h"

namespace kvd::storage {

struct SegmentLogOptions {
  // Whether the node last stopped cleanly. If so, an incomplete last batch cannot be the result of
  // a crash, and is reported as damage.
  bool last_stop_was_clean = false;

  // Fail instead of creating an empty log. Set once the node is in a cluster and may have voted.
  bool must_exist = false;

  // The size of a segment file; a larger batch makes its segment grow. REQUIRES: 1 KiB to 512 MiB.
  uint64_t segment_bytes = uint64_t{4} << 20U;

  // How many of the newest segments count as recent. REQUIRES: at least 1.
  uint32_t recent_segments = 64;

  // Called once, on any thread, with the error that made the log unusable. Must stop the process.
  std::function<void(const Status&)> on_fatal = {};

  // Called on the appending thread for every durable batch, with its size and the time to write and
  // sync it. Set both `on_synced` and `clock`, or neither. The clock must outlive the log.
  std::function<void(uint64_t bytes, Duration took)> on_synced = {};
  const Clock* clock = nullptr;

  // Called once, on the appending thread, if a damaged entry cannot be copied out of an old
  // segment. The log stays usable, and VerifyFiles() returns the same error from then on.
  std::function<void(const Status&)> on_damage = {};
};

struct OpenedSegmentLog {
  std::unique_ptr<Log> log;  // Its destructor records a clean stop in the log.

  // A message for the operator's log, if a write torn by a crash was truncated.
  std::optional<std::string> cut;
};

// Opens the log in the folder `path`, creating it (its parent must exist). recover_log.h explains
// how damage is distinguished from a torn write. Errors:
//   DATA_LOSS            damage other than a torn write, naming the file; no segment was changed
//   FAILED_PRECONDITION  written by a newer kvd, or by a pre-release
//   INTERNAL, RESOURCE_EXHAUSTED, PERMISSION_DENIED  errors of the operating system
[[nodiscard]] StatusOr<OpenedSegmentLog> OpenSegmentLog(const std::string& path,
                                                        const SegmentLogOptions& options);

}  // namespace kvd::storage
