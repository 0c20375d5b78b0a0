// Finds the control groups that limit a process, for cgroup v1 and v2.
//
// Threading: thread-safe.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace kvd::machine {

// The folders of a process's cgroup and all its ancestors, whose limits also apply. `controller` is
// "cpu" or "memory". The others are the contents of /proc/self/cgroup and /proc/self/mountinfo.
[[nodiscard]] std::vector<std::filesystem::path> CgroupFolders(const std::string& controller,
                                                               const std::string& groups,
                                                               const std::string& mounts);

// CgroupFolders() of this process.
[[nodiscard]] std::vector<std::filesystem::path> OwnCgroupFolders(const std::string& controller);

// The content of a file of /proc or /sys; empty if it cannot be opened.
[[nodiscard]] std::string ReadKernelFile(const std::filesystem::path& path);

}  // namespace kvd::machine
