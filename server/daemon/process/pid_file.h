// The pid file of a kvd in the background. The process holds a lock on it, so a stale file left by
// a crash or a reboot is recognized.
//
// Threading: thread-safe, once ClaimPidFile() has returned.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "server/daemon/process/failure.h"

namespace kvd::daemon {

// Locks the file until this process exits. Fails if it is locked already, or is not a pid file.
[[nodiscard]] std::optional<ExitError> ClaimPidFile(const std::string& path);

// Does nothing unless this process has claimed a pid file.
void RemovePidFile();

// Returns the pid of the process that has locked the file, or nullopt if there is none.
[[nodiscard]] OrFailure<std::optional<pid_t>> FindHolderOfPidFile(const std::string& path);

}  // namespace kvd::daemon
