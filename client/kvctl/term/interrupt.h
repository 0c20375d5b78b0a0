// Handles SIGINT and SIGTERM. The process prints what is known about the interrupted work, or lets
// the work finish, and then dies of the signal as a shell expects (130, 143).
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvd::kvctl {

// Ignores SIGPIPE, so that a closed pipe is an error of write(). Handles SIGINT and SIGTERM, unless
// the parent process ignores them.
void HandleSignals();

// Whether SIGPIPE was ignored before HandleSignals().
[[nodiscard]] bool CallerIgnoresBrokenPipe();

// Kills the process with `signal`, or restarts it (see RestartOnInterrupt).
[[noreturn]] void EndBySignal(int signal);

// Restores the modes of standard input's terminal when destroyed, or when a signal ends the
// process. REQUIRES: only one exists at a time.
class KeptTerminal {
 public:
  KeptTerminal();
  ~KeptTerminal();
  KeptTerminal(const KeptTerminal&) = delete;
  KeptTerminal& operator=(const KeptTerminal&) = delete;

  // Turns off line buffering and echo. Returns false if the process is in the background.
  [[nodiscard]] bool ReadSingleKeys() const;
};

// While this object exists, an interrupted process prints `text` on standard error, after the texts
// of older objects. Objects must be destroyed in reverse order.
class LastWords {
 public:
  explicit LastWords(const std::string& text);
  ~LastWords();
  LastWords(const LastWords&) = delete;
  LastWords& operator=(const LastWords&) = delete;

 private:
  const std::string* const before_;
  const std::string text_;
};

// As LastWords, but appends a number to the message. Set() updates the number cheaply.
// REQUIRES: the number is above 0; `text` ends in a newline; no LastWords object is created while
// this one exists.
class LastNumber {
 public:
  LastNumber(const std::string& text, uint64_t number);
  ~LastNumber();
  LastNumber(const LastNumber&) = delete;
  LastNumber& operator=(const LastNumber&) = delete;

  void Set(uint64_t number);

 private:
  const LastWords words_;
};

// While this object exists, Ctrl-C replaces the process with a new kvctl whose arguments are
// `words`. If several objects exist, the newest applies. They must be destroyed in reverse order.
class RestartOnInterrupt {
 public:
  // `is_restarted`: whether this process was itself started by such a restart.
  RestartOnInterrupt(std::vector<std::string> words, bool is_restarted);
  ~RestartOnInterrupt();
  RestartOnInterrupt(const RestartOnInterrupt&) = delete;
  RestartOnInterrupt& operator=(const RestartOnInterrupt&) = delete;

 private:
  std::vector<std::string> words_;
  std::vector<char*> arguments_;  // argv, prepared for the signal handler.
  char* const* before_ = nullptr;
};

// While this object exists, the first SIGINT or SIGTERM is only recorded, so that work can finish.
// A second signal ends the process, unless it follows within 100 ms. REQUIRES: only one object
// exists at a time.
class Interruption {
 public:
  Interruption();
  ~Interruption();
  Interruption(const Interruption&) = delete;
  Interruption& operator=(const Interruption&) = delete;

  [[nodiscard]] bool asked() const { return signal() != 0; }
  [[nodiscard]] int signal() const;  // The recorded signal; 0 if none has arrived.

  // EndBySignal() with the recorded signal. REQUIRES: asked().
  [[noreturn]] void EndProcess() const;
};

}  // namespace kvd::kvctl
