#include "client/kvctl/watch/event_command.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <string_view>
#include <utility>
#include <vector>

#include "client/files/file.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/watch/render_event.h"

namespace kvd::kvctl {
namespace {

constexpr const char* kEventShell = "/bin/sh";

// Returns the descriptor of a file in memory. Unlike a pipe, it takes a value of any size whether
// or not the command reads it.
StatusOr<int> FileOfValue(std::string_view value) {
  const int fd = memfd_create("value", MFD_CLOEXEC);
  if (fd < 0) return files::ErrnoStatus(errno);
  Status written = files::WriteAll(fd, value);
  if (written.ok() && lseek(fd, 0, SEEK_SET) != 0) written = files::ErrnoStatus(errno);
  if (written.ok()) return fd;
  close(fd);
  return written;
}

// kvctl adopts the background processes that a command leaves behind.
void ReapOrphans() {
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
}

Result<> ResultOfCommand(const CommandEnd& end, const std::string& occasion) {
  Result<> result = ResultOfEnd(kEventShell, end);
  if (result.ok() || !result.status().reason.empty()) return result;
  return Failure{.exit_code = result.exit_code(),
                 .reason = "COMMAND_FAILED",
                 .message = fmt::format("--exec: the command ended with {} for {}; to go on "
                                        "after failures, let the command exit with 0",
                                        static_cast<int>(result.exit_code()), occasion)};
}

Result<> RunWithInput(const std::string& command, std::vector<std::string> variables,
                      std::string_view text, const std::string& occasion,
                      const TimeToRun& time_to_run) {
  const StatusOr<int> input = FileOfValue(text);
  if (!input.ok()) return LocalFailure(Annotate(input.status(), "keep the value for --exec"));
  const SupervisedEnd ran = RunSupervised({.words = {kEventShell, "-c", command},
                                           .variables = std::move(variables),
                                           .input = *input,
                                           .grace = std::chrono::seconds(1)},
                                          time_to_run);
  close(*input);
  ReapOrphans();
  if (ran.forwarded_signal != 0) raise(ran.forwarded_signal);
  return ResultOfCommand(ran.end, occasion);
}

}  // namespace

Result<> RunForEvent(const std::string& command, const client::WatchEvent& event,
                     const TimeToRun& time_to_run) {
  return RunWithInput(command, EventVariables(event), event.value,
                      fmt::format("the event {} {}", EventKindName(event.kind), ShowKey(event.key)),
                      time_to_run);
}

Result<> RunForUpdate(const std::string& command, const std::string& lines,
                      const TimeToRun& time_to_run) {
  return RunWithInput(command, {"KVCTL_WATCH_EVENT=update"}, lines, "an update", time_to_run);
}

}  // namespace kvd::kvctl
