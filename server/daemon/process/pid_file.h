// The file that names the process of a kvd in the background. The process holds a lock on it, so a
// file that has outlived a crash or a reboot names nobody.
//
// Threading: thread-safe, once ClaimPidFile() has returned.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "server/daemon/process/failure.h"

namespace kvd::daemon {

// For the life of this process. Fails if another one has the file, or if it is no pid file.
[[nodiscard]] std::optional<ExitError> ClaimPidFile(const std::string& path);

// Removes the file, if this process has claimed one.
void RemovePidFile();

// nullopt: no process has the file.
[[nodiscard]] OrFailure<std::optional<pid_t>> FindHolderOfPidFile(const std::string& path);

}  // namespace kvd::daemon
