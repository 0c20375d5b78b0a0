#include "server/daemon/setup/rights.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>

#include "common/machine/owner.h"

namespace kvd::daemon {
namespace {

// Whether the effective user, which may have changed since startup, has `mode` access to `path`.
bool MayUse(const std::filesystem::path& path, int mode) {
  return faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0;
}

// Returns `path` if it exists, or else its nearest existing ancestor.
std::filesystem::path NearestThere(std::filesystem::path path) {
  std::error_code ignored;
  while (!path.empty() && !std::filesystem::exists(path, ignored) && path != path.root_path()) {
    path = path.parent_path();
  }
  return path.empty() ? "." : path;
}

std::string Whoever() {
  return "user " + machine::UserName(geteuid());
}

// Returns why the directory `path` cannot be created or written to; nullopt if it can.
std::optional<std::string> WhyNoFolder(const std::string& path) {
  const std::filesystem::path there = NearestThere(path);
  std::error_code ignored;
  if (!std::filesystem::is_directory(there, ignored)) {
    return fmt::format("{} is not a directory", there.string());
  }
  if (MayUse(there, R_OK | W_OK | X_OK)) return std::nullopt;
  return fmt::format("{} may not read and write {}", Whoever(), there.string());
}

std::optional<std::string> WhyNoFile(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::exists(path, ignored)) {
    const std::filesystem::path folder = std::filesystem::path(path).parent_path();
    const std::filesystem::path in = folder.empty() ? "." : folder;
    if (MayUse(in, W_OK | X_OK)) return std::nullopt;
    return fmt::format("{} may not create a file in {}", Whoever(), in.string());
  }
  if (std::filesystem::is_directory(path, ignored)) return path + " is a directory";
  if (MayUse(path, W_OK)) return std::nullopt;
  return fmt::format("{} may not write {}", Whoever(), path);
}

}  // namespace

std::optional<std::string> WhatIsAnothers(const std::string& data_dir) {
  const auto is_anothers = [](const std::filesystem::path& path) {
    struct stat info {};
    return stat(path.c_str(), &info) == 0 && info.st_uid != geteuid() && !MayUse(path, R_OK | W_OK);
  };
  using Files = std::filesystem::recursive_directory_iterator;
  std::filesystem::path found = is_anothers(data_dir) ? data_dir : "";
  std::error_code error;
  for (Files at(data_dir, std::filesystem::directory_options::skip_permission_denied, error), end;
       found.empty() && !error && at != end; at.increment(error)) {
    if (machine::IsIgnoredEntry(at->path().filename().string())) {
      at.disable_recursion_pending();
    } else if (is_anothers(at->path())) {
      found = at->path();
    }
  }
  struct stat info {};
  if (found.empty() || stat(found.c_str(), &info) != 0) return std::nullopt;
  return fmt::format(
      "{} belongs to user {}, and this kvd runs as {}; start it as the user whose data this is, or "
      "give him all of it: chown -R {} {}",
      found.string(), machine::UserName(info.st_uid), Whoever(), machine::UserName(geteuid()),
      data_dir);
}

std::optional<std::string> WhatIsOutOfReach(const Setup& setup) {
  if (const auto why = WhatIsAnothers(setup.node.data_dir)) {
    return fmt::format("data_dir of {}: {}", setup.node.name, *why);
  }
  if (const auto why = WhyNoFolder(setup.node.data_dir)) {
    return fmt::format(
        "data_dir of {}: {}; create {} and give it to the user kvd runs as, or name another folder "
        "with --data-dir",
        setup.node.name, *why, setup.node.data_dir);
  }
  if (setup.file.log.file.empty()) return std::nullopt;
  if (const auto why = WhyNoFile(setup.file.log.file)) {
    return fmt::format("log.file: {}; name a file that the user kvd runs as may write", *why);
  }
  return std::nullopt;
}

}  // namespace kvd::daemon
