#include "client/kvctl/watch/event_command.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/files/file.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/console.h"
#include "client/kvctl/watch/render_event.h"
#include "common/machine/user_path.h"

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

// Finds `= restart` and the label `restart)` or `restart:` of a case, but not `systemctl restart`.
bool ComparesWithRestart(std::string_view text) {
  constexpr std::string_view kWord = "restart";
  constexpr std::array<std::string_view, 3> kComparisons = {" =", "==", "!="};
  constexpr std::array<std::string_view, 5> kBeforeLabel = {"\n", ";", "|", " in", "case"};
  if (text.find("KVCTL_WATCH_EVENT") == std::string_view::npos) return false;
  for (size_t at = text.find(kWord); at != std::string_view::npos; at = text.find(kWord, at + 1)) {
    std::string_view before = text.substr(0, at);
    before = before.substr(0, before.find_last_not_of(" \t\"'(") + 1);
    const auto precedes = [&](std::string_view end) { return before.ends_with(end); };
    const size_t after = text.find_first_not_of(" \"'", at + kWord.size());
    const bool ends_label = after != std::string_view::npos &&
                            std::string_view(")|:").find(text[after]) != std::string_view::npos;
    if (std::ranges::any_of(kComparisons, precedes)) return true;
    if (ends_label && std::ranges::any_of(kBeforeLabel, precedes)) return true;
  }
  return false;
}

// The paths that the words of `command` may mean. The first word is also looked up in $PATH.
std::vector<std::string> PathsIn(const std::string& command) {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return value != nullptr ? value : "";
  };
  std::vector<std::string> paths =
      absl::StrSplit(command, absl::ByAnyChar(" \t\n\"';&|<>()"), absl::SkipEmpty());
  if (paths.empty()) return paths;
  const std::vector<std::string> folders = absl::StrSplit(std::string(variable("PATH")), ':');
  for (const std::string& folder : folders) paths.push_back(folder + "/" + paths.front());
  for (std::string& path : paths) {
    path = machine::ResolveUserPath(path, variable("HOME")).value_or(path);
  }
  return paths;
}

}  // namespace

bool MentionsRestartEvent(const std::string& command) {
  constexpr size_t kMaxScriptBytes = size_t{256} << 10U;
  const auto is_such_script = [](const std::string& path) {
    std::error_code ignored;
    return std::filesystem::is_regular_file(path, ignored) &&
           ComparesWithRestart(ReadFile(path, kMaxScriptBytes).value_or(""));
  };
  return ComparesWithRestart(command) || std::ranges::any_of(PathsIn(command), is_such_script);
}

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
