#include "common/machine/cpus.h"

#include <sched.h>

#include <algorithm>
#include <sstream>
#include <thread>

#include "common/machine/cgroup.h"

namespace kvd::machine {
namespace {

// Returns the quota in the format of cpu.max (cgroup v2). cgroup v1 splits it into two files.
std::string QuotaIn(const std::filesystem::path& folder) {
  const std::string quota = ReadKernelFile(folder / "cpu.cfs_quota_us");  // -1: no quota.
  if (quota.empty()) return ReadKernelFile(folder / "cpu.max");
  return quota + " " + ReadKernelFile(folder / "cpu.cfs_period_us");
}

uint32_t PermittedCpus() {
  cpu_set_t permitted;
  if (sched_getaffinity(0, sizeof(permitted), &permitted) == 0) {
    return static_cast<uint32_t>(CPU_COUNT(&permitted));
  }
  // The call fails if the machine has more CPUs than cpu_set_t can hold.
  return std::thread::hardware_concurrency();
}

}  // namespace

std::optional<uint32_t> CpusOfQuota(std::string_view cpu_max) {
  std::istringstream words{std::string(cpu_max)};
  int64_t quota = 0;
  int64_t period = 0;
  if (!(words >> quota >> period) || quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<uint32_t>(std::min<int64_t>((quota - 1) / period + 1, UINT32_MAX));
}

std::optional<uint32_t> SmallestQuota(const std::vector<std::filesystem::path>& folders) {
  std::optional<uint32_t> smallest;
  for (const std::filesystem::path& folder : folders) {
    const auto quota = CpusOfQuota(QuotaIn(folder));
    if (quota) smallest = std::min(smallest.value_or(*quota), *quota);
  }
  return smallest;
}

uint32_t UsableCpus() {
  const auto quota = SmallestQuota(OwnCgroupFolders("cpu"));
  const uint32_t permitted = std::max(PermittedCpus(), 1U);
  return std::min(permitted, quota.value_or(permitted));
}

}  // namespace kvd::machine
