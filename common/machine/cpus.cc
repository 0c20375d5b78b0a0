#include "common/machine/cpus.h"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <sstream>
#include <thread>

namespace kvd::machine {
namespace {

std::string ReadAll(const std::filesystem::path& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

bool NamesCpu(const std::string& list) {
  return ("," + list + ",").find(",cpu,") != std::string::npos;
}

// Returns the path of the process's cgroup for cgroup `version` 1 (the cpu controller) or 2.
// `groups` is /proc/self/cgroup, with lines such as "0::/kvd" and "4:cpu,cpuacct:/kvd".
std::filesystem::path GroupOf(int version, const std::string& groups) {
  std::istringstream lines(groups);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    std::string number, controllers, path;
    std::getline(fields, number, ':');
    std::getline(fields, controllers, ':');
    std::getline(fields, path);
    if (version == 2 ? controllers.empty() : NamesCpu(controllers)) return path;
  }
  return {};
}

// Adds the folders of the cgroup `group` and of its ancestors up to the cgroup `root`, which is
// mounted at `point`. In a container, `group` may be a path of the host that is not under `root`.
// Only the mount point is visible then, so only it is added.
void AddFolders(const std::filesystem::path& group, const std::filesystem::path& root,
                const std::filesystem::path& point, std::vector<std::filesystem::path>& folders) {
  std::filesystem::path below = group.lexically_relative(root);
  if (below.empty() || *below.begin() == "..") below = ".";
  for (; !below.empty() && below != "."; below = below.parent_path()) {
    folders.push_back(point / below);
  }
  folders.push_back(point);
}

// Returns the quota in the format of cpu.max (cgroup v2). cgroup v1 splits it into two files.
std::string QuotaIn(const std::filesystem::path& folder) {
  const std::string quota = ReadAll(folder / "cpu.cfs_quota_us");  // -1: no quota.
  if (quota.empty()) return ReadAll(folder / "cpu.max");
  return quota + " " + ReadAll(folder / "cpu.cfs_period_us");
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

std::vector<std::filesystem::path> FoldersOfCpuGroups(const std::string& groups,
                                                      const std::string& mounts) {
  std::vector<std::filesystem::path> folders;
  std::istringstream lines(mounts);
  for (std::string line; std::getline(lines, line);) {
    // A mountinfo line is "31 22 0:28 ROOT POINT OPTIONS [MORE..] - TYPE SOURCE OPTIONS".
    const size_t end = line.find(" - ");
    if (end == std::string::npos) continue;
    std::istringstream where(line);
    std::istringstream what(line.substr(end + 3));
    std::string skipped, root, point, type, options;
    where >> skipped >> skipped >> skipped >> root >> point;
    what >> type >> skipped >> options;
    if (type == "cgroup2") AddFolders(GroupOf(2, groups), root, point, folders);
    if (type == "cgroup" && NamesCpu(options)) AddFolders(GroupOf(1, groups), root, point, folders);
  }
  return folders;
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
  const auto quota = SmallestQuota(
      FoldersOfCpuGroups(ReadAll("/proc/self/cgroup"), ReadAll("/proc/self/mountinfo")));
  const uint32_t permitted = std::max(PermittedCpus(), 1U);
  return std::min(permitted, quota.value_or(permitted));
}

}  // namespace kvd::machine
