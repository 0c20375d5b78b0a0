// How much CPU servers use, and whether they are at rest.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <vector>

namespace kvd::bench {

// Seconds of CPU that these processes have used, with their children that have ended.
[[nodiscard]] double CpuSeconds(const std::vector<pid_t>& pids);

// The running children of these processes. Those of this program are all its servers.
[[nodiscard]] std::vector<pid_t> ChildrenOf(const std::vector<pid_t>& parents);

// The most that so many servers use when they are idle, in cores.
[[nodiscard]] double IdleCores(size_t servers);

// Waits until they are idle and their files are on disk: compactions, garbage collections and
// rewrites of Redis' file go on after a load. Prints a line if `limit` passes first.
void AwaitRest(const std::vector<pid_t>& pids,
               std::chrono::seconds limit = std::chrono::minutes(2));

}  // namespace kvd::bench
