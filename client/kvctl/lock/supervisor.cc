#include "client/kvctl/lock/supervisor.h"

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
#include <optional>

#include "client/api/boot_time.h"
#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/lock/descendants.h"
#include "client/kvctl/lock/signal_relay.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

class Supervisor {
 public:
  Supervisor(int socket, Duration grace, bool awaits_children)
      : socket_(socket), grace_(grace), awaits_children_(awaits_children) {}

  void Run(std::vector<std::string> command) {
    if (!Start(ExecArray(command))) return Report({CommandEnd::Kind::kNotStarted, errno});
    bool is_in_time = AwaitWhile([&] { return !status_; });
    relay_.reset();
    const auto is_broken_off = [&] { return interrupted_by_ != 0 || WIFSIGNALED(*status_); };
    const bool awaits_children = is_in_time && awaits_children_ && !is_broken_off();
    if (awaits_children) is_in_time = AwaitWhile([&] { return !is_broken_off() && Reap(); });
    // End the descendants, unless the command exited normally: it may have started a daemon.
    if (!is_in_time || is_broken_off()) descendants_.End(grace_);
    if (!is_in_time) return Report({CommandEnd::Kind::kEnded, 0});
    if (awaits_children && is_broken_off())
      return Report({CommandEnd::Kind::kKilled, interrupted_by_});
    if (WIFSIGNALED(*status_)) return Report({CommandEnd::Kind::kKilled, WTERMSIG(*status_)});
    Report({CommandEnd::Kind::kExited, WEXITSTATUS(*status_)});
  }

 private:
  static Duration Now() { return client::TimeSinceBoot(); }

  bool Start(const std::vector<char*>& arguments) {
    const auto callers_handler = std::signal(SIGCHLD, SIG_DFL);
    sigset_t child_ended;
    sigemptyset(&child_ended);
    sigaddset(&child_ended, SIGCHLD);
    signals_ = signalfd(-1, &child_ended, SFD_CLOEXEC | SFD_NONBLOCK);
    if (signals_ < 0 || fcntl(socket_, F_SETFD, FD_CLOEXEC) != 0) return false;
    const pid_t supervisor = getpid();
    command_ = fork();
    if (command_ < 0) return false;
    if (command_ == 0) {
      std::signal(SIGCHLD, callers_handler);
      Execute(arguments, supervisor);
    }
    // With its own name and session, the supervisor survives when kvctl is killed by name or by
    // process group. A new process group in the same session would not do. The command would then
    // have a parent in another group of the session, so kvctl's group could become orphaned when
    // the command ends, and the kernel would send SIGHUP to that group.
    prctl(PR_SET_NAME, "lock-supervisor");
    relay_.emplace(command_, socket_);
    setsid();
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

  // Waits while `goes_on()`. Returns false if run_until_ passes first, or if kvctl is gone.
  template <typename Predicate>
  bool AwaitWhile(const Predicate& goes_on) {
    // Check the deadline often, because poll()'s timeout stops while the machine is suspended.
    constexpr Duration kLongestWait = std::chrono::milliseconds(100);
    while (goes_on()) {
      if (!TakeOrders() || Now() >= run_until_) return false;
      AwaitEvent(std::min(run_until_ - Now(), kLongestWait));
      Reap();
    }
    TakeOrders();  // kvctl may meanwhile have sent the signal that ended the command.
    return true;
  }

  // Handles all pending messages from kvctl. Returns false if kvctl has closed the socket.
  bool TakeOrders() {
    while (true) {
      SupervisorOrder order;
      const ssize_t got = recv(socket_, &order, sizeof(order), MSG_DONTWAIT);
      if (got <= 0) return got < 0 && errno == EAGAIN;
      if (order.signal == 0) {
        run_until_ = order.run_until;
        continue;
      }
      const auto signal = static_cast<int>(order.signal);
      if (signal != SIGUSR1 && signal != SIGUSR2) interrupted_by_ = signal;
      if (!status_) relay_->Forward(signal);
    }
  }

  // Waits until a child exits or kvctl sends a message, at most for `timeout`. May return early.
  void AwaitEvent(Duration timeout) const {
    std::array<pollfd, 2> watched = {{{signals_, POLLIN, 0}, {socket_, POLLIN, 0}}};
    const int64_t ms = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
    poll(watched.data(), watched.size(), static_cast<int>(std::clamp<int64_t>(ms, 0, 60'000)));
    signalfd_siginfo info{};
    [[maybe_unused]] const auto taken = read(signals_, &info, sizeof(info));
  }

  // Reaps exited children and records the command's status. Returns false if no child is left.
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
  const bool awaits_children_;
  const Descendants descendants_;
  std::optional<SignalRelay> relay_;  // Set only while the command runs.
  int signals_ = -1;
  pid_t command_ = -1;
  std::optional<int> status_;  // The command's status from waitpid().
  int interrupted_by_ = 0;     // The last forwarded signal other than SIGUSR1/2; 0: none yet.
  Duration run_until_{};
};

}  // namespace

int Supervise(std::span<const std::string> words) {
  if (words.size() < 4) return static_cast<int>(ExitCode::kUsage);
  const auto socket = config::ParseNumber(words[0]);
  const auto grace = config::ParseDuration(words[1]);
  if (!socket.ok() || !grace.ok()) return static_cast<int>(ExitCode::kUsage);
  Supervisor(static_cast<int>(*socket), *grace, words[2] == kAwaitChildrenWord)
      .Run({words.begin() + 3, words.end()});
  return 0;
}

std::vector<char*> ExecArray(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& each : strings) pointers.push_back(each.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace kvd::kvctl
