#include "server/daemon/process/pid_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>

namespace kvd::daemon {
namespace {

struct ClaimedPidFile {
  std::string path;
  pid_t by = 0;  // The claiming process. A forked child must not remove the file.
};

ClaimedPidFile& Claimed() {
  static auto* const claimed = new ClaimedPidFile;  // Leaked: any thread may use it at exit.
  return *claimed;
}

ExitError PidFileError(const std::string& path, std::string_view why) {
  return {kCannotCreate, fmt::format("pid file {}: {}; name another with --pid-file", path, why)};
}

struct flock WriteLock() {
  struct flock lock {};
  lock.l_type = F_WRLCK;
  return lock;
}

std::optional<pid_t> HolderOf(int fd) {
  struct flock lock = WriteLock();
  if (fcntl(fd, F_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return std::nullopt;
  return lock.l_pid;
}

bool HasPidOrNothing(int fd) {
  std::array<char, 16> bytes{};
  const ssize_t size = pread(fd, bytes.data(), bytes.size(), 0);
  if (size < 0 || static_cast<size_t>(size) == bytes.size()) return false;
  const std::string_view text(bytes.data(), static_cast<size_t>(size));
  return text.find_first_not_of("0123456789\n") == std::string_view::npos;
}

}  // namespace

std::optional<ExitError> ClaimPidFile(const std::string& path) {
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (fd < 0) return PidFileError(path, std::strerror(errno));
  struct flock lock = WriteLock();
  if (fcntl(fd, F_SETLK, &lock) != 0) {
    const auto holder = HolderOf(fd);
    if (!holder) return PidFileError(path, "it cannot be locked");
    return ExitError{kLocked,
                     fmt::format("it runs already, as pid {} of {}; the same command "
                                 "with --stop stops it. Another cluster's node needs another "
                                 "--pid-file",
                                 *holder, path)};
  }
  struct stat file {};
  if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode) || !HasPidOrNothing(fd)) {
    return PidFileError(path, "it holds something else");
  }
  if (file.st_nlink == 0) {  // The previous holder unlinked the file after we opened it.
    close(fd);
    return ClaimPidFile(path);
  }
  const std::string text = fmt::format("{}\n", getpid());
  if (ftruncate(fd, 0) != 0 || write(fd, text.data(), text.size()) < 0) {
    return PidFileError(path, std::strerror(errno));
  }
  Claimed() = {path, getpid()};
  return std::nullopt;
}

void RemovePidFile() {
  if (Claimed().by == getpid()) unlink(Claimed().path.c_str());
}

OrFailure<std::optional<pid_t>> FindHolderOfPidFile(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0 && errno == ENOENT) return std::nullopt;
  if (fd < 0) {
    return ExitError{kNoPermission,
                     fmt::format("pid file {}: {}; stop kvd as the user who started it", path,
                                 std::strerror(errno))};
  }
  const auto holder = HolderOf(fd);
  close(fd);
  return holder;
}

}  // namespace kvd::daemon
