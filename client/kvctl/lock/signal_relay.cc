#include "client/kvctl/lock/signal_relay.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <map>

#include "client/api/boot_time.h"

namespace kvd::kvctl {
namespace {

// Whether this process received `signal` too. Waits briefly: systemd signals processes one by one.
bool HasGotToo(int signal) {
  constexpr timespec kMoment{.tv_sec = 0, .tv_nsec = 50'000'000};
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, signal);
  return sigtimedwait(&one, nullptr, &kMoment) == signal;
}

[[noreturn]] void Relay(int orders, pid_t command) {
  // timeout(1) signals kvctl and then the whole process group, so kvctl may report a signal twice.
  // For this long after a signal to the group, the same signal to kvctl alone is dropped.
  constexpr Duration kEcho = std::chrono::milliseconds(250);
  std::map<int, Duration> echoes_until;
  for (unsigned char signal = 0; read(orders, &signal, 1) == 1;) {
    const bool is_of_group = HasGotToo(signal);
    if (!is_of_group && client::TimeSinceBoot() < echoes_until[signal]) continue;
    if (is_of_group) echoes_until[signal] = client::TimeSinceBoot() + kEcho;
    if (!is_of_group || getpgid(command) != getpgrp()) kill(command, signal);
  }
  _exit(0);
}

}  // namespace

SignalRelay::SignalRelay(pid_t command, int unwanted_fd) : command_(command) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
  process_ = fork();
  if (process_ == 0) {
    close(unwanted_fd);
    close(ends[1]);
    Relay(ends[0], command);
  }
  close(ends[0]);
  orders_ = ends[1];
  fcntl(orders_, F_SETFL, O_NONBLOCK);
}

SignalRelay::~SignalRelay() {
  close(orders_);
  if (process_ <= 0) return;
  // Return if the relay process is already dead. If it was reaped, its pid may have been reused.
  if (waitpid(process_, nullptr, WNOHANG) != 0) return;
  kill(process_, SIGKILL);
  waitpid(process_, nullptr, 0);
}

// If the relay process is gone, signals the command directly: a duplicate is better than a loss.
void SignalRelay::Forward(int signal) const {
  const auto order = static_cast<unsigned char>(signal);
  if (write(orders_, &order, 1) != 1) kill(command_, signal);
}

}  // namespace kvd::kvctl
