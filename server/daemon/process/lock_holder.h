// Asks the kernel which process holds the flock() on a file. A number that a file names may be
// outdated, reused, or of another pid namespace.
//
// Threading: no shared state.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "server/daemon/process/failure.h"

namespace kvd::daemon {

struct LockHolder {
  pid_t pid = 0;      // As kill() takes it. 0: this process cannot see the holder.
  pid_t own_pid = 0;  // As the holder knows it, which differs in a container.
  std::string first_argument = {};
};

// Returns nullopt if the file is absent, or nobody has an exclusive lock on it.
[[nodiscard]] OrFailure<std::optional<LockHolder>> FindHolderOfLock(const std::string& path);

}  // namespace kvd::daemon
