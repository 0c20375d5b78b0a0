#include "server/daemon/process/lock_holder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

namespace kvd::daemon {
namespace {

// After `unshare --pid`, /proc may still have the numbers of the outer namespace.
bool ProcHasOurPids() {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self", ignored) == std::to_string(getpid());
}

bool HasOpen(pid_t pid, const struct stat& file) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(fmt::format("/proc/{}/fd", pid), error), end;
       !error && at != end; at.increment(error)) {
    struct stat other {};
    if (stat(at->path().c_str(), &other) != 0) continue;
    if (other.st_dev == file.st_dev && other.st_ino == file.st_ino) return true;
  }
  return false;
}

// A line is "1: FLOCK ADVISORY WRITE 812 fe:00:1234 0 EOF". On btrfs and overlayfs its device is
// not that of stat(), so the open files of the process decide there. Returns 0 if no line fits.
pid_t PidInProcLocks(const struct stat& file) {
  const std::string inode = fmt::format(":{}", file.st_ino);
  const std::string device = fmt::format("{:02x}:{:02x}", major(file.st_dev), minor(file.st_dev));
  std::ifstream locks("/proc/locks");
  for (std::string line; std::getline(locks, line);) {
    std::string number, kind, advisory, mode, place;
    pid_t pid = 0;
    std::istringstream(line) >> number >> kind >> advisory >> mode >> pid >> place;
    if (kind != "FLOCK" || mode != "WRITE" || pid <= 0 || !place.ends_with(inode)) continue;
    if (place == device + inode || HasOpen(pid, file)) return pid;
  }
  return 0;
}

LockHolder DescribeHolder(pid_t pid) {
  LockHolder holder{.pid = pid, .own_pid = pid};
  std::ifstream status(fmt::format("/proc/{}/status", pid));
  for (std::string line; std::getline(status, line);) {
    if (!line.starts_with("NSpid:")) continue;
    std::istringstream(line.substr(line.find_last_of(" \t"))) >> holder.own_pid;
  }
  std::ifstream command(fmt::format("/proc/{}/cmdline", pid));
  std::string program;
  std::getline(std::getline(command, program, '\0'), holder.first_argument, '\0');
  return holder;
}

OrFailure<std::optional<LockHolder>> LookForHolder(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0 && (errno == ENOENT || errno == ENOTDIR)) return std::nullopt;
  // /proc/locks omits holders in other namespaces, so only an attempt shows that there is none.
  struct stat file {};
  const bool is_free = fd >= 0 && fstat(fd, &file) == 0 && flock(fd, LOCK_SH | LOCK_NB) == 0;
  const int error = errno;
  if (fd >= 0) close(fd);
  if (is_free) return std::nullopt;
  if (error != EWOULDBLOCK) {
    return ExitError{error == EACCES ? kNoPermission : kIoError,
                     fmt::format("cannot tell whether the node runs: {}: {}; try it as the user "
                                 "who started kvd, or as root",
                                 path, std::strerror(error))};
  }
  const pid_t pid = ProcHasOurPids() ? PidInProcLocks(file) : 0;
  return pid == 0 ? LockHolder{} : DescribeHolder(pid);
}

}  // namespace

// A holder may end while it is looked for, and /proc/locks may skip a line while other locks
// change.
OrFailure<std::optional<LockHolder>> FindHolderOfLock(const std::string& path) {
  for (int attempts_left = 3;; --attempts_left) {
    auto found = LookForHolder(path);
    const auto* holder = std::get_if<std::optional<LockHolder>>(&found);
    if (holder == nullptr || !*holder || (*holder)->pid != 0 || attempts_left == 0) return found;
  }
}

}  // namespace kvd::daemon
