#include "server/daemon/background.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>
#include <vector>

#include "common/machine/owner.h"
#include "common/text.h"
#include "common/unicode/width.h"
#include "server/daemon/process/pid_file.h"
#include "server/daemon/setup/dev_ports.h"
#include "server/daemon/setup/setup.h"
#include "server/observability/line_writer.h"
#include "server/storage/files.h"

namespace kvd::daemon {
namespace {

struct Service {
  std::string title{};  // What the process runs, for messages: "node n1", "3 nodes".
  std::string address{};
  bool has_tls = false;
  std::string data{};
  std::string warnings{};
  std::string pid_file{};
  std::string log_file{};
};

bool IsOwnFolder(const std::filesystem::path& folder) {
  std::error_code ignored;
  struct stat info {};
  // After sudo or setpriv, HOME may still be another user's directory. Create nothing there.
  std::filesystem::path there = folder;
  while (!std::filesystem::exists(there, ignored) && there.has_relative_path()) {
    there = there.parent_path();
  }
  if (stat(there.c_str(), &info) != 0 || info.st_uid != geteuid()) return false;
  std::filesystem::create_directories(folder, ignored);
  return access(folder.c_str(), W_OK) == 0;
}

// Finds a folder for the pid and log files. They cannot go into the data directory, which may not
// exist yet or may be temporary.
OrFailure<std::filesystem::path> FindStateFolder() {
  for (const auto& [variable, below] :
       {std::pair("XDG_STATE_HOME", "kvd"), std::pair("HOME", ".local/state/kvd")}) {
    const char* base = std::getenv(variable);
    if (base == nullptr || *base != '/') continue;
    if (auto folder = std::filesystem::path(base) / below; IsOwnFolder(folder)) return folder;
  }
  std::error_code error;
  auto folder = std::filesystem::temp_directory_path(error) / fmt::format("kvd-{}", geteuid());
  if (!error) mkdir(folder.c_str(), S_IRWXU);
  if (!error && std::filesystem::is_directory(std::filesystem::symlink_status(folder, error)) &&
      IsOwnFolder(folder)) {
    return folder;
  }
  return ExitError{kCannotCreate,
                   "neither HOME nor TMPDIR has room for the pid file and the log; name them with "
                   "--pid-file and --log-file"};
}

OrFailure<Service> WithFiles(Service service, const std::string& name) {
  if (!service.pid_file.empty() && !service.log_file.empty()) return service;
  KVD_ASSIGN_OR_FAIL(const std::filesystem::path folder, FindStateFolder());
  const std::string& address = service.address;
  const std::string stem =
      folder / fmt::format("{}-{}", name, address.substr(address.rfind(':') + 1));
  if (service.pid_file.empty()) service.pid_file = stem + ".pid";
  if (service.log_file.empty()) service.log_file = stem + ".log";
  return service;
}

OrFailure<Service> ServiceOf(const NodeCommandLine& line) {
  if (line.action == NodeCommandLine::Action::kDev) {
    return WithFiles({.title = Plural(static_cast<uint64_t>(line.dev_nodes), "node"),
                      .address = line.dev_ports.front().client.ToString(),
                      .data = "temporary, until it stops",
                      .pid_file = line.pid_file.value_or(""),
                      .log_file = line.log_file.value_or("")},
                     "dev");
  }
  KVD_ASSIGN_OR_FAIL(const Setup setup, MakeSetup(line));
  return WithFiles({.title = "node " + setup.node.name,
                    .address = setup.node.address.ToString(),
                    .has_tls = setup.file.tls.mode != config::TlsMode::kDisabled,
                    .data = AbsoluteDataDir(setup),
                    .warnings = setup.warnings,
                    .pid_file = line.pid_file.value_or(""),
                    .log_file = setup.file.log.file},
                   setup.node.name);
}

std::string Welcome(const Service& service, pid_t pid, const std::string& notes,
                    std::string_view other_way_to_stop) {
  const std::string& address = service.address;
  const bool is_default = address == fmt::format("127.0.0.1:{}", kFirstDevPort);
  return fmt::format(
      "kvd runs in the background: {} at {}\n{}"
      "  try   kvctl {}{}put foo bar\n"
      "  data  {}\n"
      "  log   {}\n"
      "  pid   {}\n"
      "  stop  kill {}, or {}\n",
      service.title, address, Fold(notes, 80), is_default ? "" : "-e " + address + " ",
      service.has_tls ? "--cacert CA --cert CERT --key KEY " : "", service.data, service.log_file,
      service.pid_file, pid, other_way_to_stop);
}

// With port 0, the same command would name other ports, and so another pid file.
Ended WelcomeOnFreePorts(const NodeCommandLine& line, const Service& service, pid_t pid) {
  const std::string redis = DescribeDevRedis(line);
  const std::string stop = line.pid_file
                               ? "the same command with --stop"
                               : fmt::format("kvd --dev --listen {} --stop", service.address);
  return {.out = DevEndpoints(line) + "\n",
          .error = Welcome(service, pid, redis.empty() ? "" : "  " + redis, stop)};
}

// Closes inherited files, so that a caller that reads a pipe to EOF, like $(...), does not hang.
void LeaveCallersFiles(int log, int serving) {
  const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
  if (nothing >= 0) dup2(nothing, STDIN_FILENO);
  dup2(log, STDOUT_FILENO);
  dup2(log, STDERR_FILENO);
  const auto open_files = storage::ListFolder("/proc/self/fd");
  for (const std::string& name : open_files.ok() ? *open_files : std::vector<std::string>()) {
    const int fd = std::stoi(name);
    if (fd > STDERR_FILENO && fd != serving) close(fd);
  }
}

[[noreturn]] void BeService(const NodeCommandLine& line, const Service& service, RunNode run,
                            int log, int serving) {
  setsid();
  LeaveCallersFiles(log, serving);
  if (const auto failure = ClaimPidFile(service.pid_file)) {
    observability::Tell(STDERR_FILENO, "kvd: " + failure->message + "\n");
    _exit(failure->code);
  }
  std::signal(SIGPIPE, SIG_IGN);  // The parent may have exited.
  const int code = run(line, [serving](const std::string& notes) {
    (void)!write(serving, notes.c_str(), std::min<size_t>(notes.size() + 1, PIPE_BUF));
  });
  RemovePidFile();
  _exit(code);
}

// Returns the error that the process logged before it exited, or else its last log line.
ExitError WhyItEnded(const Service& service, off_t log_offset, int status) {
  std::ifstream log(service.log_file);
  log.seekg(log_offset);
  const bool has_code = WIFEXITED(status) && WEXITSTATUS(status) != kOk;
  const auto code = has_code ? static_cast<ExitCode>(WEXITSTATUS(status)) : kInternal;
  constexpr std::string_view kError = "kvd: ";
  std::string last;
  for (std::string line; std::getline(log, line); last = ": " + line) {
    if (line.starts_with(kError)) return {code, line.substr(kError.size())};
  }
  return {code, fmt::format("it ended before it served{}; see {}", last, service.log_file)};
}

}  // namespace

OrFailure<Ended> StartInBackground(NodeCommandLine line, RunNode run) {
  KVD_ASSIGN_OR_FAIL(const Service service, ServiceOf(line));
  line.log_file = service.log_file;
  const int log = open(service.log_file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (log < 0) {
    return ExitError{kCannotCreate, fmt::format("log file {}: {}; name another with --log-file",
                                                service.log_file, std::strerror(errno))};
  }
  machine::LeaveToOwner(service.log_file);
  const off_t log_offset = lseek(log, 0, SEEK_END);

  std::signal(SIGCHLD, SIG_DFL);  // An inherited SIG_IGN would break waitpid().
  std::array<int, 2> serving{};
  const pid_t pid = pipe2(serving.data(), O_CLOEXEC) == 0 ? fork() : -1;
  if (pid < 0)
    return ExitError{kInternal, fmt::format("start a process: {}", std::strerror(errno))};
  if (pid == 0) BeService(line, service, run, log, serving[1]);
  close(serving[1]);
  std::array<char, PIPE_BUF + 1> notes{};
  if (TEMP_FAILURE_RETRY(read(serving[0], notes.data(), PIPE_BUF)) > 0) {
    if (line.is_dev_on_free_ports()) return WelcomeOnFreePorts(line, service, pid);
    return Ended{.out = Welcome(service, pid, notes.data(), "the same command with --stop"),
                 .error = service.warnings};
  }
  int status = 0;
  waitpid(pid, &status, 0);
  return WhyItEnded(service, log_offset, status);
}

OrFailure<std::string> PidFileOf(const NodeCommandLine& line) {
  if (line.pid_file) return *line.pid_file;
  KVD_ASSIGN_OR_FAIL(const Service service, ServiceOf(line));
  return service.pid_file;
}

}  // namespace kvd::daemon
