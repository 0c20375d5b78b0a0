#include "common/machine/cgroup.h"

#include <fstream>
#include <iterator>
#include <sstream>

namespace kvd::machine {
namespace {

bool Lists(const std::string& list, const std::string& controller) {
  return ("," + list + ",").find("," + controller + ",") != std::string::npos;
}

// Returns the path of the process's cgroup for a `controller` of cgroup v1, or for "" in v2.
// `groups` is /proc/self/cgroup, with lines such as "0::/kvd" and "4:cpu,cpuacct:/kvd".
std::filesystem::path GroupOf(const std::string& controller, const std::string& groups) {
  std::istringstream lines(groups);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    std::string number, controllers, path;
    std::getline(fields, number, ':');
    std::getline(fields, controllers, ':');
    std::getline(fields, path);
    if (Lists(controllers, controller)) return path;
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

}  // namespace

std::string ReadKernelFile(const std::filesystem::path& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::vector<std::filesystem::path> CgroupFolders(const std::string& controller,
                                                 const std::string& groups,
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
    if (type == "cgroup2") AddFolders(GroupOf("", groups), root, point, folders);
    if (type == "cgroup" && Lists(options, controller)) {
      AddFolders(GroupOf(controller, groups), root, point, folders);
    }
  }
  return folders;
}

std::vector<std::filesystem::path> OwnCgroupFolders(const std::string& controller) {
  return CgroupFolders(controller, ReadKernelFile("/proc/self/cgroup"),
                       ReadKernelFile("/proc/self/mountinfo"));
}

}  // namespace kvd::machine
