#include "client/kvctl/interrupt.h"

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

std::atomic<uint64_t> last_number = 0;  // 0: none.

std::atomic<char* const*> new_beginning = nullptr;
static_assert(std::atomic<char* const*>::is_always_lock_free, "a signal handler reads it");

// Signals closer to each other are one: timeout(1) sends one to a process and one to its group.
constexpr Duration kOneSignal = std::chrono::milliseconds(100);

std::atomic<bool> is_noting = false;
std::atomic<int> noted = 0;                // The first one; 0: none.
std::atomic<Duration::rep> latest_at = 0;  // By the steady clock; 0: none.
static_assert(std::atomic<Duration::rep>::is_always_lock_free, "a signal handler writes it");

// True if the signal is taken note of, and no more.
bool Note(int signal) {
  if (!is_noting) return false;
  const Duration now = std::chrono::steady_clock::now().time_since_epoch();
  const Duration before{latest_at.exchange(now.count())};
  if (before == Duration::zero()) noted = signal;
  return before == Duration::zero() || now - before < kOneSignal;
}

// Everything here may be called from a signal handler.
void EndBy(int signal) {
  if (char* const* arguments = new_beginning.load(); arguments != nullptr && signal == SIGINT) {
    std::signal(SIGINT, SIG_IGN);  // Until the new one listens: nobody means to end the shell.
    execve("/proc/self/exe", arguments, environ);
  }
  std::signal(signal, SIG_DFL);
  raise(signal);
}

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
  EndBy(signal);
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
  std::signal(SIGPIPE, SIG_IGN);
  HandleSignal(SIGINT);
  HandleSignal(SIGTERM);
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

NewBeginning::NewBeginning(std::vector<std::string> words) : words_(std::move(words)) {
  words_.insert(words_.begin(), "kvctl");
  for (std::string& word : words_) arguments_.push_back(word.data());
  arguments_.push_back(nullptr);
  before_ = new_beginning.exchange(arguments_.data());
}

NewBeginning::~NewBeginning() {
  new_beginning = before_;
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
  EndBy(noted.load());
  std::abort();
}

}  // namespace kvd::kvctl
