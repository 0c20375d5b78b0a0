// Connects the callers of Mirror::Sync() with the mirror's thread. A call is served by a watch that
// begins after it. Calls that arrive while a watch catches up share the next one, so that a
// stream of calls cannot keep every watch from catching up.
//
// Threading: thread-safe. Await() and Close() are for the program, and the rest for the mirror's
// thread.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <variant>

#include "client/result.h"
#include "common/clock.h"

namespace kvd::client {

class MirrorSyncs {
 public:
  struct Turn {
    bool needs_new_watch = false;
    std::stop_token interrupt;  // A stop is requested when the thread should take its next turn.
  };

  // Waits until a watch that begins after this call has caught up. Zero: no limit.
  Result<std::monostate> Await(Duration timeout);

  // Makes the thread end.
  void Close();

  // Call this before each wait for an update. Returns nullopt after Close().
  [[nodiscard]] std::optional<Turn> NextTurn(bool is_catching_up = false);

  // Whether a caller still waits for the current watch.
  [[nodiscard]] bool IsAwaited() const;

  // The mirror shows a state in which the current watch has caught up.
  void OnCaughtUp();

  // A refusal that is no outage ends the calls that wait for the current watch.
  void OnError(const Error& error);

  // Sleeps, but not beyond the next call of Await() or Close().
  void Pause(Duration time);

 private:
  // The calls that one watch serves.
  struct Round {
    int waiters = 0;
    std::optional<Result<std::monostate>> result;
  };

  void EndRound(const Result<std::monostate>& result);

  mutable std::mutex mu_;  // Guards the members below.
  std::condition_variable changed_;
  std::shared_ptr<Round> current_;  // Its watch has begun. Null if there is none.
  std::shared_ptr<Round> next_;     // It needs a new watch. Null if there is none.
  std::stop_source interrupt_;
  std::optional<Error> outage_;  // The latest one since the mirror last caught up.
  bool may_end_watch_ = true;
  bool is_closed_ = false;
};

}  // namespace kvd::client
