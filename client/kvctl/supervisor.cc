#include "client/kvctl/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <map>
#include <optional>
#include <sstream>
#include <system_error>

#include "client/boot_time.h"
#include "client/kvctl/console.h"
#include "client/kvctl/exit_code.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// All processes, by their parents.
std::multimap<pid_t, pid_t> ProcessTree() {
  std::multimap<pid_t, pid_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; it != end;
       it.increment(error)) {
    const auto pid = config::ParseNumber(it->path().filename().string());
    if (!pid.ok()) continue;
    const auto text = ReadFile(it->path() / "stat", /*limit=*/256);  // "PID (NAME) STATE PARENT"
    if (!text.ok()) continue;
    std::istringstream fields(text->substr(text->rfind(')') + 1));
    char state = 0;
    pid_t parent = 0;
    if (fields >> state >> parent) children.emplace(parent, static_cast<pid_t>(*pid));
  }
  return children;
}

void SignalDescendants(int signal) {
  auto children = ProcessTree();
  std::vector<pid_t> parents = {getpid()};
  while (!parents.empty()) {
    const auto child = children.extract(parents.back());
    if (child.empty()) {
      parents.pop_back();
      continue;
    }
    kill(child.mapped(), signal);
    parents.push_back(child.mapped());
  }
}

class Supervisor {
 public:
  Supervisor(int socket, Duration grace) : socket_(socket), grace_(grace) {}

  void Run(std::vector<std::string> command) {
    if (!Start(ExecArray(command))) return Report({CommandEnd::Kind::kNotStarted, errno});
    AwaitCommand();
    if (!status_) {
      EndDescendants();
      return Report({CommandEnd::Kind::kEnded, 0});
    }
    // A command that ends by itself may leave a daemon behind. Work that was broken off may not.
    const int status = *status_;
    if (is_interrupted_ || WIFSIGNALED(status)) EndDescendants();
    Report({CommandEnd::Kind::kExited,
            WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status)});
  }

 private:
  static Duration Now() { return client::TimeSinceBoot(); }

  bool Start(const std::vector<char*>& arguments) {
    // kvctl ignores the first, and its caller may ignore the second.
    std::signal(SIGPIPE, SIG_DFL);
    std::signal(SIGCHLD, SIG_DFL);
    sigset_t child_ended;
    sigemptyset(&child_ended);
    sigaddset(&child_ended, SIGCHLD);
    signals_ = signalfd(-1, &child_ended, SFD_CLOEXEC | SFD_NONBLOCK);
    if (signals_ < 0 || fcntl(socket_, F_SETFD, FD_CLOEXEC) != 0) return false;
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) return false;
    const pid_t supervisor = getpid();
    command_ = fork();
    if (command_ < 0) return false;
    if (command_ == 0) Execute(arguments, supervisor);
    // Whoever kills kvctl by its name or by its process group leaves the supervisor alive.
    prctl(PR_SET_NAME, "lock-supervisor");
    setpgid(0, 0);
    return true;
  }

  [[noreturn]] void Execute(const std::vector<char*>& arguments, pid_t supervisor) const {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != supervisor) _exit(1);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    execvp(arguments[0], arguments.data());
    Report({CommandEnd::Kind::kNotStarted, errno});
    _exit(1);
  }

  // Returns when the command has ended, or must be ended.
  void AwaitCommand() {
    // poll() does not count the time for which the machine is suspended.
    constexpr Duration kLongestWait = std::chrono::milliseconds(100);
    while (!status_ && TakeOrders() && Now() < run_until_) {
      AwaitEvent(socket_, std::min(run_until_ - Now(), kLongestWait));
      Reap();
    }
    TakeOrders();  // The signal that ended the command may have come meanwhile.
  }

  // False: kvctl has closed the socket.
  bool TakeOrders() {
    while (true) {
      SupervisorOrder order;
      const ssize_t got = recv(socket_, &order, sizeof(order), MSG_DONTWAIT);
      if (got <= 0) return got < 0 && errno == EAGAIN;
      if (order.signal == 0) {
        run_until_ = order.run_until;
        continue;
      }
      if (order.signal != SIGUSR1 && order.signal != SIGUSR2) is_interrupted_ = true;
      if (order.delivered == 0 && !status_) kill(command_, order.signal);
    }
  }

  void EndDescendants() {
    const auto kill_at = Now() + grace_;
    SignalDescendants(SIGTERM);
    while (Reap() && Now() < kill_at) AwaitEvent(-1, kill_at - Now());
    // A process can fork while the others are being listed.
    while (Reap()) {
      SignalDescendants(SIGKILL);
      AwaitEvent(-1, std::chrono::milliseconds(100));
    }
  }

  // Waits for the end of a child, or for input on `fd` unless that is -1. May return early.
  void AwaitEvent(int fd, Duration timeout) const {
    std::array<pollfd, 2> watched = {{{signals_, POLLIN, 0}, {fd, POLLIN, 0}}};
    const int64_t ms = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
    poll(watched.data(), watched.size(), static_cast<int>(std::clamp<int64_t>(ms, 0, 60'000)));
    signalfd_siginfo info{};
    [[maybe_unused]] const auto taken = read(signals_, &info, sizeof(info));
  }

  // False: no child is left.
  bool Reap() {
    while (true) {
      int status = 0;
      const pid_t child = waitpid(-1, &status, WNOHANG);
      if (child <= 0) return child == 0;
      if (child == command_) status_ = status;
    }
  }

  void Report(CommandEnd end) const { send(socket_, &end, sizeof(end), MSG_NOSIGNAL); }

  const int socket_;
  const Duration grace_;
  int signals_ = -1;
  pid_t command_ = -1;
  std::optional<int> status_;  // Of the command, as waitpid() gives it.
  bool is_interrupted_ = false;
  Duration run_until_{};
};

}  // namespace

int Supervise(std::span<const std::string> words) {
  if (words.size() < 3) return static_cast<int>(ExitCode::kUsage);
  const auto socket = config::ParseNumber(words[0]);
  const auto grace = config::ParseDuration(words[1]);
  if (!socket.ok() || !grace.ok()) return static_cast<int>(ExitCode::kUsage);
  Supervisor(static_cast<int>(*socket), *grace).Run({words.begin() + 2, words.end()});
  return 0;
}

std::vector<char*> ExecArray(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& each : strings) pointers.push_back(each.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace kvd::kvctl
