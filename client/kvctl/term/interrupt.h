// Ctrl-C: says what is known of the work it breaks off, or lets that come to an end, and then the
// process dies of the signal as a shell expects (130, 143).
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvd::kvctl {

// Ignores SIGPIPE, so that a reader that goes away is an error of write(), and watches SIGINT and
// SIGTERM, unless the caller ignores them.
void HandleSignals();

// Whether SIGPIPE was ignored before HandleSignals().
[[nodiscard]] bool CallerIgnoresBrokenPipe();

// The process dies of the signal, or begins anew.
[[noreturn]] void EndBySignal(int signal);

// Restores the modes of standard input's terminal at its end, or when a signal ends the process.
// REQUIRES: there is no other.
class KeptTerminal {
 public:
  KeptTerminal();
  ~KeptTerminal();
  KeptTerminal(const KeptTerminal&) = delete;
  KeptTerminal& operator=(const KeptTerminal&) = delete;

  // The terminal gives single keys, and does not show them. False: the process is in the
  // background, and may not read it.
  [[nodiscard]] bool ReadSingleKeys() const;
};

// While one exists, its text is what an interrupted process says on standard error, after the texts
// of those that were there before it. They end in the opposite order.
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

// As LastWords, with a number at the end of the line that is cheap to change. Numbers are above 0.
// REQUIRES: `text` ends in a newline; no LastWords are made while this exists.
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

// While one exists, Ctrl-C does not end the process but makes it begin anew, as kvctl with these
// words: whatever it was doing is broken off, and nothing else of it remains. Of several the latest
// counts; they end in the opposite order.
class NewBeginning {
 public:
  // `follows_one`: this process is such a beginning.
  NewBeginning(std::vector<std::string> words, bool follows_one);
  ~NewBeginning();
  NewBeginning(const NewBeginning&) = delete;
  NewBeginning& operator=(const NewBeginning&) = delete;

 private:
  std::vector<std::string> words_;
  std::vector<char*> arguments_;  // Those words, as a signal handler can use them.
  char* const* before_ = nullptr;
};

// While one exists, the first signal is noted and no more; a second one ends the process at once,
// unless it comes with the first.
// REQUIRES: there is no other.
class Interruption {
 public:
  Interruption();
  ~Interruption();
  Interruption(const Interruption&) = delete;
  Interruption& operator=(const Interruption&) = delete;

  [[nodiscard]] bool asked() const { return signal() != 0; }
  [[nodiscard]] int signal() const;  // 0: none.

  // The process dies of the signal that was noted, or begins anew. REQUIRES: asked().
  [[noreturn]] void EndProcess() const;
};

}  // namespace kvd::kvctl
