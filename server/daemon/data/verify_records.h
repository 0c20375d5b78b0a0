// Checks the small files of a running node's data directory, which only its next start would read.
//
// Threading: thread-safe, because these files are replaced atomically.
#pragma once

#include "common/status.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"

namespace kvd::daemon {

// Reads and decodes IDENTITY, TOPOLOGY, BOOTS and OUTVOTED. An error names the file.
[[nodiscard]] Status VerifyRecords(const storage::DataDir& dir, const storage::Log& log);

}  // namespace kvd::daemon
