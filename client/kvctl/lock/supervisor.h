// The supervisor is a child of `kvctl lock` and the parent of the user's command. It exists because
// a killed or suspended kvctl cannot end that command. The supervisor ends the command when its
// socket to kvctl closes, or when a deadline passes. kvctl keeps extending the deadline, but never
// beyond the expiry of its lock.
//
// The command stays in the process group of kvctl, so it can use the terminal. The supervisor has a
// session of its own.
//
// Threading: a process of its own, with one thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"

namespace kvd::kvctl {

// The supervisor is started as: kvctl __supervise SOCKET GRACE children|command COMMAND [ARG...]
inline constexpr std::string_view kSuperviseWord = "__supervise";
inline constexpr std::string_view kAwaitChildrenWord = "children";

// A message from kvctl to the supervisor: a new deadline for the command, or a signal to forward.
struct SupervisorOrder {
  Duration run_until{};  // The deadline, as client::TimeSinceBoot(). Ignored if `signal` is set.
  int64_t signal = 0;
};

// The supervisor's report to kvctl of how the command ended. Only the first report counts.
struct CommandEnd {
  enum class Kind : int {
    kExited,      // `number` is the exit code.
    kKilled,      // `number` is the signal.
    kNotStarted,  // `number` is an errno.
    kEnded,       // The supervisor ended the command.
  };

  Kind kind = Kind::kExited;
  int number = 0;
};

// The main function of the supervisor. `words` are the arguments after kSuperviseWord.
// REQUIRES: all signals are blocked; kvctl has sent the first SupervisorOrder.
[[nodiscard]] int Supervise(std::span<const std::string> words);

// Builds an argv or envp array for exec: pointers into `strings`, followed by a null pointer.
[[nodiscard]] std::vector<char*> ExecArray(std::vector<std::string>& strings);

}  // namespace kvd::kvctl
