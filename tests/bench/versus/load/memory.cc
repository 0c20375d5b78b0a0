#include "tests/bench/versus/load/memory.h"

#include <fmt/format.h>

#include <string>

#include "tests/support/files.h"

namespace kvd::bench {

uint64_t ResidentKiB(const std::vector<pid_t>& pids) {
  const std::string field = "VmRSS:";
  uint64_t sum = 0;
  for (const pid_t pid : pids) {
    const std::string status = testing::ReadWholeFile(fmt::format("/proc/{}/status", pid));
    sum += std::stoull(status.substr(status.find(field) + field.size()));
  }
  return sum;
}

}  // namespace kvd::bench
