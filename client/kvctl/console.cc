#include "client/kvctl/console.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "client/files/file.h"

namespace kvd::kvctl {
namespace {

StatusOr<std::string> ReadAll(int fd, size_t limit) {
  std::string bytes;
  while (bytes.size() <= limit) {
    constexpr size_t kChunk = 64 * 1024;
    const size_t have = bytes.size();
    bytes.resize(std::min(have + kChunk, limit + 1));
    const ssize_t got = read(fd, bytes.data() + have, bytes.size() - have);
    bytes.resize(have + static_cast<size_t>(std::max<ssize_t>(got, 0)));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return files::ErrnoStatus(errno);
    if (got == 0) break;
  }
  return bytes;
}

// Of FileOfStandardInput(); empty: nobody asked for it.
std::string file_of_standard_input;

Status CheckInputIsLeft() {
  if (file_of_standard_input.empty()) return OkStatus();
  return MakeStatus(StatusCode::kInvalidArgument,
                    "standard input (-) was read already, as the file of an option");
}

size_t ColumnsOf(int terminal) {
  constexpr size_t kUnknown = 80;
  winsize size{};
  if (ioctl(terminal, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) return kUnknown;
  return size.ws_col;
}

}  // namespace

Status StandardConsole::WriteOut(std::string_view bytes) {
  return Annotate(files::WriteAll(STDOUT_FILENO, bytes), "write standard output");
}

Status StandardConsole::FinishOut() {
  return files::FinishWriting(STDOUT_FILENO, "standard output");
}

void StandardConsole::WriteErr(std::string_view text) {
  (void)files::WriteAll(STDERR_FILENO, text).ok();
}

StatusOr<std::string> StandardConsole::ReadIn(size_t limit) {
  KVD_RETURN_IF_ERROR(CheckInputIsLeft());
  std::string ahead = std::exchange(ahead_, {}).substr(std::exchange(ahead_from_, 0));
  if (ahead.size() > limit) return ahead.substr(0, limit + 1);
  auto bytes = ReadAll(STDIN_FILENO, limit - ahead.size());
  if (!bytes.ok()) return Annotate(bytes.status(), "read standard input");
  return ahead + *bytes;
}

StatusOr<std::optional<std::string>> StandardConsole::ReadLine() {
  KVD_RETURN_IF_ERROR(CheckInputIsLeft());
  constexpr size_t kChunk = 64 * 1024;
  size_t seen = ahead_from_;
  while (true) {
    const size_t end = ahead_.find('\n', seen);
    if (end != std::string::npos) {
      std::string line = ahead_.substr(ahead_from_, end - ahead_from_);
      ahead_from_ = end + 1;
      return line;
    }
    ahead_.erase(0, std::exchange(ahead_from_, 0));
    seen = ahead_.size();
    ahead_.resize(seen + kChunk);
    const ssize_t got = read(STDIN_FILENO, ahead_.data() + seen, kChunk);
    const int error = errno;
    ahead_.resize(seen + static_cast<size_t>(std::max<ssize_t>(got, 0)));
    if (got < 0 && error == EINTR) continue;
    if (got < 0) return Annotate(files::ErrnoStatus(error), "read standard input");
    if (got > 0) continue;
    if (ahead_.empty()) return std::nullopt;
    return std::exchange(ahead_, {});
  }
}

StatusOr<std::string> StandardConsole::ReadSome() {
  KVD_RETURN_IF_ERROR(CheckInputIsLeft());
  std::string ahead = std::exchange(ahead_, {}).substr(std::exchange(ahead_from_, 0));
  if (!ahead.empty()) return ahead;
  return files::ReadChunk(STDIN_FILENO, "standard input");
}

bool StandardConsole::has_more_in() const {
  pollfd in{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return ahead_from_ < ahead_.size() || poll(&in, 1, /*timeout=*/0) > 0;
}

bool StandardConsole::in_is_terminal() const {
  return isatty(STDIN_FILENO) == 1;
}
bool StandardConsole::out_is_terminal() const {
  return isatty(STDOUT_FILENO) == 1;
}
bool StandardConsole::err_is_terminal() const {
  return isatty(STDERR_FILENO) == 1;
}

size_t StandardConsole::out_columns() const {
  return ColumnsOf(STDOUT_FILENO);
}
size_t StandardConsole::err_columns() const {
  return ColumnsOf(STDERR_FILENO);
}

StatusOr<std::string> FileOfStandardInput() {
  constexpr size_t kMost = 64U << 20U;
  if (!file_of_standard_input.empty()) return file_of_standard_input;
  const auto bytes = ReadAll(STDIN_FILENO, kMost);
  if (!bytes.ok()) return Annotate(bytes.status(), "read standard input");
  const int fd = memfd_create("standard input", MFD_CLOEXEC);
  if (fd < 0) return Annotate(files::ErrnoStatus(errno), "keep standard input");
  KVD_RETURN_IF_ERROR(Annotate(files::WriteAll(fd, *bytes), "keep standard input"));
  return file_of_standard_input = "/proc/self/fd/" + std::to_string(fd);
}

std::string HostName() {
  std::array<char, 256> name{};
  if (gethostname(name.data(), name.size() - 1) != 0) return {};
  return name.data();
}

StatusOr<std::string> ReadFile(const std::string& file, size_t limit) {
  const int fd = open(file.c_str(), O_RDONLY | O_CLOEXEC);  // NOLINT
  if (fd < 0) return Annotate(files::ErrnoStatus(errno), "read " + file);
  auto bytes = ReadAll(fd, limit);
  close(fd);
  if (!bytes.ok()) return Annotate(bytes.status(), "read " + file);
  return bytes;
}

Status WriteFile(const std::string& file, std::string_view bytes) {
  const int fd = open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);  // NOLINT
  if (fd < 0) return Annotate(files::ErrnoStatus(errno), "write " + file);
  Status written = files::WriteAll(fd, bytes);
  // Some file systems report a full disk only here.
  if (close(fd) != 0 && written.ok()) written = files::ErrnoStatus(errno);
  return Annotate(written, "write " + file);
}

}  // namespace kvd::kvctl
