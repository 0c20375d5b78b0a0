#include "client/kvctl/lock/supervised_command.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <fstream>
#include <optional>

#include "client/api/boot_time.h"
#include "client/files/file.h"
#include "client/kvctl/lock/descendants.h"
#include "client/kvctl/term/interrupt.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr std::array kForwardedSignals = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};

std::atomic<int> supervisor_socket = -1;
std::atomic<bool> has_got_sigint = false;
std::atomic<int> last_ending_signal = 0;
std::atomic<Duration::rep> ctrl_c_at = 0;  // Last Ctrl-C, as TimeSinceBoot(); 0: never.

void SendOrder(int socket, SupervisorOrder order) {
  send(socket, &order, sizeof(order), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void ForwardSignal(int signal, siginfo_t* info, void* /*context*/) {
  const int saved = errno;
  if (signal == SIGINT) has_got_sigint = true;
  if (signal != SIGUSR1 && signal != SIGUSR2) last_ending_signal = signal;
  if (signal == SIGINT && info->si_code == SI_KERNEL) ctrl_c_at = client::TimeSinceBoot().count();
  SendOrder(supervisor_socket, {.signal = signal});
  errno = saved;
}

// While this object exists, signals go to the supervisor. Ignored signals stay ignored.
class SignalForwarding {
 public:
  explicit SignalForwarding(int socket) {
    supervisor_socket = socket;
    has_got_sigint = false;
    last_ending_signal = 0;
    ctrl_c_at = 0;
    struct sigaction action {};
    action.sa_sigaction = ForwardSignal;
    action.sa_flags = SA_SIGINFO | SA_RESTART;
    for (size_t i = 0; i < before_.size(); ++i) {
      sigaction(kForwardedSignals[i], nullptr, &before_[i]);
      if (before_[i].sa_handler != SIG_IGN) sigaction(kForwardedSignals[i], &action, nullptr);
    }
  }

  ~SignalForwarding() {
    for (size_t i = 0; i < before_.size(); ++i)
      sigaction(kForwardedSignals[i], &before_[i], nullptr);
    supervisor_socket = -1;
  }

  SignalForwarding(const SignalForwarding&) = delete;
  SignalForwarding& operator=(const SignalForwarding&) = delete;

 private:
  std::array<struct sigaction, kForwardedSignals.size()> before_{};
};

// Returns the environment that kvctl was started with, plus `added`. `environ` is not used,
// because kvctl has added its own gRPC settings to it.
std::vector<std::string> EnvironmentWith(const std::vector<std::string>& added) {
  std::vector<std::string> variables = added;
  std::ifstream initial("/proc/self/environ");
  for (std::string each; std::getline(initial, each, '\0');) {
    const auto replaces_it = [&](std::string_view variable) {
      return each.starts_with(variable.substr(0, variable.find('=') + 1));
    };
    if (std::ranges::none_of(added, replaces_it)) variables.push_back(each);
  }
  return variables;
}

// Starts the supervisor process and stores its pid in `supervisor`. Returns an errno, or 0.
int SpawnSupervisor(const SupervisedCommand& command, int socket, pid_t& supervisor) {
  std::vector<std::string> words = {
      "lock-supervisor", std::string(kSuperviseWord), std::to_string(socket),
      config::FormatDuration(command.grace),
      std::string(command.awaits_children ? kAwaitChildrenWord : "command")};
  words.insert(words.end(), command.words.begin(), command.words.end());
  std::vector<std::string> variables = EnvironmentWith(command.variables);

  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, socket, socket);  // Clears FD_CLOEXEC.
  if (command.input) {
    posix_spawn_file_actions_adddup2(&files, *command.input, STDIN_FILENO);
  } else {
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  if (command.prints_to_stderr) {
    posix_spawn_file_actions_adddup2(&files, STDERR_FILENO, STDOUT_FILENO);
  }
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t all;
  sigfillset(&all);
  posix_spawnattr_setsigmask(&attributes, &all);
  sigset_t restored;
  sigemptyset(&restored);
  if (!CallerIgnoresBrokenPipe()) sigaddset(&restored, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &restored);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const int error = posix_spawn(&supervisor, "/proc/self/exe", &files, &attributes,
                                ExecArray(words).data(), ExecArray(variables).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error;
}

// Extends the command's deadline at the supervisor. Returns false if no time is left.
bool GrantTime(int socket, const TimeToRun& time_to_run) {
  // Read the clock first, so that a stall between these two lines cannot extend the deadline.
  const Duration now = client::TimeSinceBoot();
  const Duration time = time_to_run();
  SendOrder(socket, {.run_until = now + time});
  return time > Duration::zero();
}

void GrantTimeUntilReport(int socket, Duration grace, const TimeToRun& time_to_run) {
  const auto interval_ms = std::clamp<int64_t>(grace / std::chrono::milliseconds(4), 1, 100);
  pollfd report{.fd = socket, .events = POLLIN, .revents = 0};
  while (GrantTime(socket, time_to_run)) {
    if (poll(&report, 1, static_cast<int>(interval_ms)) > 0) return;
  }
}

// Waits for the supervisor to report how the command ended; nullopt if the supervisor was killed.
std::optional<CommandEnd> AwaitReport(int socket) {
  while (true) {
    CommandEnd end;
    const ssize_t got = recv(socket, &end, sizeof(end), 0);
    if (got > 0) return end;
    // If the supervisor exited without reading all our messages, recv() first fails with
    // ECONNRESET. The report can still be read after that.
    if (got < 0 && (errno == EINTR || errno == ECONNRESET)) continue;
    return std::nullopt;
  }
}

// Whether Ctrl-C ended the command. A program such as psql catches Ctrl-C and continues, so a
// successful exit more than a second after Ctrl-C does not count.
bool IsInterrupted(const CommandEnd& end) {
  if (end.kind == CommandEnd::Kind::kKilled && end.number == SIGINT) return has_got_sigint;
  if (ctrl_c_at == 0) return false;
  const bool has_gone_on = client::TimeSinceBoot() - Duration(ctrl_c_at) > std::chrono::seconds(1);
  return end.kind != CommandEnd::Kind::kExited || end.number != 0 || !has_gone_on;
}

// Runs the command under a supervisor. `ours` is kvctl's end of the socket between them. `theirs`
// is the supervisor's end, which this function closes.
CommandEnd RunOverSockets(const SupervisedCommand& command, int ours, int theirs,
                          const TimeToRun& time_to_run) {
  const SignalForwarding forwarding(ours);
  const Descendants descendants;
  GrantTime(ours, time_to_run);
  pid_t supervisor = -1;
  const int error = SpawnSupervisor(command, theirs, supervisor);
  close(theirs);
  if (error != 0) return {CommandEnd::Kind::kNotStarted, error};
  GrantTimeUntilReport(ours, command.grace, time_to_run);
  shutdown(ours, SHUT_WR);
  const std::optional<CommandEnd> end = AwaitReport(ours);
  waitpid(supervisor, nullptr, 0);
  if (end) return *end;
  // The supervisor was killed, which kills the command too. End the processes the command left.
  descendants.End(command.grace);
  return {CommandEnd::Kind::kKilled, SIGKILL};
}

}  // namespace

SupervisedEnd RunSupervised(const SupervisedCommand& command, const TimeToRun& time_to_run) {
  if (time_to_run() <= Duration::zero()) return {{CommandEnd::Kind::kEnded, 0}};
  std::array<int, 2> sockets{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
    return {{CommandEnd::Kind::kNotStarted, errno}};
  }
  const CommandEnd end = RunOverSockets(command, sockets[0], sockets[1], time_to_run);
  close(sockets[0]);
  return {end, IsInterrupted(end), last_ending_signal};
}

Result<> ResultOfEnd(const std::string& program, const CommandEnd& end) {
  using enum CommandEnd::Kind;
  if (end.kind == kExited) return ExitWith(static_cast<ExitCode>(end.number));
  if (end.kind == kKilled) return ExitWith(static_cast<ExitCode>(128 + end.number));
  if (end.kind == kEnded) return WithSuffix(NotDoneInTime(), "; the command was ended");
  return Failure{.exit_code = static_cast<ExitCode>(end.number == ENOENT ? 127 : 126),
                 .reason = "CANNOT_RUN",
                 .message = "run " + program + ": " + Message(files::ErrnoStatus(end.number))};
}

}  // namespace kvd::kvctl
