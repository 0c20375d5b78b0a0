#include "client/kvctl/term/interrupt.h"

#include <termios.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <utility>

#include "common/clock.h"

namespace kvd::kvctl {
namespace {

std::atomic<const std::string*> last_words = nullptr;
static_assert(std::atomic<const std::string*>::is_always_lock_free, "a signal handler reads it");

std::atomic<uint64_t> last_number = 0;  // The value of the current LastNumber; 0: there is none.

std::atomic<char* const*> restart_arguments = nullptr;
static_assert(std::atomic<char* const*>::is_always_lock_free, "a signal handler reads it");

// Signals within this time count as one: timeout(1) signals both a process and its group.
constexpr Duration kOneSignal = std::chrono::milliseconds(100);

std::atomic<bool> is_noting = false;
std::atomic<int> noted = 0;                // The first signal recorded; 0: none yet.
std::atomic<Duration::rep> latest_at = 0;  // Steady-clock time of the last signal; 0: none yet.
static_assert(std::atomic<Duration::rep>::is_always_lock_free, "a signal handler writes it");

// Returns true if the signal is only recorded, and must not end the process.
bool Note(int signal) {
  if (!is_noting) return false;
  const Duration now = std::chrono::steady_clock::now().time_since_epoch();
  const Duration before{latest_at.exchange(now.count())};
  if (before == Duration::zero()) noted = signal;
  return before == Duration::zero() || now - before < kOneSignal;
}

bool ignores_broken_pipe = false;

termios terminal_before{};
std::atomic<bool> is_terminal_kept = false;

// Restores the saved terminal modes, except in the background, where SIGTTOU would stop kvctl.
void RestoreTerminal() {
  if (is_terminal_kept.exchange(false) && tcgetpgrp(STDIN_FILENO) == getpgrp()) {
    tcsetattr(STDIN_FILENO, TCSANOW, &terminal_before);
  }
}

bool IsIgnored(int signal) {
  struct sigaction action {};
  return sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

// The handler of SIGINT and SIGTERM. Everything that it calls must be async-signal-safe.
void OnSignal(int signal) {
  if (Note(signal)) return;
  if (const std::string* words = last_words.load(); words != nullptr) {
    [[maybe_unused]] const auto written = write(STDERR_FILENO, words->data(), words->size());
  }
  if (const uint64_t number = last_number.load(); number != 0) {
    std::array<char, 24> text{};
    char* end = std::to_chars(text.data(), &text.back(), number).ptr;
    *end++ = '\n';
    [[maybe_unused]] const auto written =
        write(STDERR_FILENO, text.data(), static_cast<size_t>(end - text.data()));
  }
  EndBySignal(signal);
}

void HandleSignal(int signal) {
  struct sigaction action {};
  action.sa_handler = OnSignal;
  action.sa_flags = SA_NODEFER;  // So that raise() ends the process at once.
  sigemptyset(&action.sa_mask);
  sigaction(signal, &action, nullptr);
}

}  // namespace

void HandleSignals() {
  ignores_broken_pipe = IsIgnored(SIGPIPE);
  std::signal(SIGPIPE, SIG_IGN);
  for (const int signal : {SIGINT, SIGTERM}) {
    if (!IsIgnored(signal)) HandleSignal(signal);
  }
}

bool CallerIgnoresBrokenPipe() {
  return ignores_broken_pipe;
}

void EndBySignal(int signal) {
  RestoreTerminal();
  if (char* const* arguments = restart_arguments.load(); arguments != nullptr && signal == SIGINT) {
    std::signal(SIGINT, SIG_IGN);  // Ignore Ctrl-C until the new process installs its handler.
    if (!ignores_broken_pipe) std::signal(SIGPIPE, SIG_DFL);
    execve("/proc/self/exe", arguments, environ);
  }
  std::signal(signal, SIG_DFL);
  raise(signal);
  _exit(128 + signal);  // PID 1 of a container does not die of its own signal.
}

KeptTerminal::KeptTerminal() {
  is_terminal_kept =
      tcgetpgrp(STDIN_FILENO) == getpgrp() && tcgetattr(STDIN_FILENO, &terminal_before) == 0;
}

KeptTerminal::~KeptTerminal() {
  RestoreTerminal();
}

bool KeptTerminal::ReadSingleKeys() const {
  termios keys = terminal_before;
  keys.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  keys.c_cc[VMIN] = 1;
  return is_terminal_kept && tcsetattr(STDIN_FILENO, TCSANOW, &keys) == 0;
}

LastWords::LastWords(const std::string& text)
    : before_(last_words.load()), text_(before_ != nullptr ? *before_ + text : text) {
  last_words = &text_;
}

LastWords::~LastWords() {
  last_words = before_;
}

LastNumber::LastNumber(const std::string& text, uint64_t number)
    : words_(text.substr(0, text.size() - 1) + " ") {
  Set(number);
}

LastNumber::~LastNumber() {
  last_number = 0;
}

void LastNumber::Set(uint64_t number) {
  last_number = number;
}

RestartOnInterrupt::RestartOnInterrupt(std::vector<std::string> words, bool is_restarted)
    : words_(std::move(words)) {
  words_.insert(words_.begin(), "kvctl");
  for (std::string& word : words_) arguments_.push_back(word.data());
  arguments_.push_back(nullptr);
  before_ = restart_arguments.exchange(arguments_.data());
  if (is_restarted) HandleSignal(SIGINT);
}

RestartOnInterrupt::~RestartOnInterrupt() {
  restart_arguments = before_;
}

Interruption::Interruption() {
  noted = 0;
  latest_at = 0;
  is_noting = true;
}

Interruption::~Interruption() {
  is_noting = false;
}

int Interruption::signal() const {
  return noted.load();
}

void Interruption::EndProcess() const {
  EndBySignal(noted.load());
}

}  // namespace kvd::kvctl
