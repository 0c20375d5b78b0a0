// Checks the files of an open log for damage that RecoverLog() would refuse at the next start.
// Errors are those of ReadFromDisk(), and DATA_LOSS for wrong bytes.
//
// Threading: thread-safe.
#pragma once

#include <string>

#include "common/status.h"
#include "server/storage/segments/recover_log.h"

namespace kvd::storage {

// `is_last`: the writer may be appending at `segment.end`.
[[nodiscard]] Status VerifySegment(const Segment& segment, bool is_last);

// Checks the header of the file that is prepared to become the next segment, if it exists.
[[nodiscard]] Status VerifyPreparedSegment(const std::string& path);

}  // namespace kvd::storage
