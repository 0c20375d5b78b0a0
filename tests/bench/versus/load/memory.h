// How much memory servers use.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <vector>

namespace kvd::bench {

// The resident memory of these processes together. REQUIRES: they run.
[[nodiscard]] uint64_t ResidentKiB(const std::vector<pid_t>& pids);

}  // namespace kvd::bench
