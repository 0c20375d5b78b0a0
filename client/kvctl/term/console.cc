#include "client/kvctl/term/console.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <memory>
#include <thread>
#include <utility>

#include "client/files/file.h"
#include "client/kvctl/term/interrupt.h"
#include "common/unicode/width.h"

namespace kvd::kvctl {
namespace {

StatusOr<std::string> ReadAll(int fd, const std::string& name, size_t limit) {
  std::string bytes;
  while (bytes.size() <= limit) {
    KVD_ASSIGN_OR_RETURN(const std::string chunk, files::ReadChunk(fd, name));
    if (chunk.empty()) break;
    bytes.append(chunk, 0, limit + 1 - bytes.size());
  }
  return bytes;
}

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

Console::Reader StandardConsole::AwaitReader(Duration time) {
  pollfd out{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
  if (poll(&out, 1, static_cast<int>(Milliseconds(time))) <= 0) return Reader::kBusy;
  return (out.revents & (POLLERR | POLLHUP)) != 0 ? Reader::kGone : Reader::kReady;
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
  KVD_ASSIGN_OR_RETURN(const std::string rest,
                       ReadAll(STDIN_FILENO, "standard input", limit - ahead.size()));
  return ahead + rest;
}

StatusOr<std::string> StandardConsole::ReadSomeOfLine() {
  if (ahead_from_ == ahead_.size()) {
    KVD_ASSIGN_OR_RETURN(ahead_, ReadSome());
  }
  const size_t end = std::min(ahead_.find('\n', ahead_from_), ahead_.size() - 1) + 1;
  const size_t start = std::exchange(ahead_from_, std::min(end, ahead_.size()));
  return ahead_.substr(start, end - start);
}

std::optional<char> StandardConsole::AwaitKey(Duration time) {
  const auto until = std::chrono::steady_clock::now() + time;
  const KeptTerminal terminal;
  pollfd in{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  char key = 0;
  if (terminal.ReadSingleKeys() &&
      poll(&in, 1, static_cast<int>(std::min<int64_t>(ms, INT_MAX))) > 0 &&
      read(STDIN_FILENO, &key, 1) == 1) {
    return key;
  }
  std::this_thread::sleep_until(until);
  return std::nullopt;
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

std::string FitForErr(const Console& console, std::string_view text) {
  return console.err_is_terminal() ? Fold(text, console.err_columns()) : std::string(text);
}

formats::Source OpenInput(Console& console, const std::string& name) {
  if (name == "-") return [&console] { return console.ReadSome(); };
  return [name, file = std::make_shared<files::File>()]() -> StatusOr<std::string> {
    if (!file->is_open()) KVD_RETURN_IF_ERROR(file->Open(name, O_RDONLY));
    return file->ReadSome();
  };
}

std::string NameOfInput(const std::string& name) {
  return name == "-" ? "standard input" : name;
}

StatusOr<std::string> FileOfStandardInput() {
  constexpr size_t kMost = 64U << 20U;
  if (!file_of_standard_input.empty()) return file_of_standard_input;
  const auto bytes = ReadAll(STDIN_FILENO, "standard input", kMost);
  if (!bytes.ok()) return bytes.status();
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
  auto bytes = ReadAll(fd, file, limit);
  close(fd);
  return bytes;
}

}  // namespace kvd::kvctl
