// The process between `kvctl lock` and its command. A killed or suspended kvctl cannot end the
// command, so the supervisor does: when its socket to kvctl closes, or when the time that kvctl
// has granted is over. kvctl extends that time, but never beyond the end of its lock.
//
// The command stays in the process group of kvctl, so it can use the terminal. The supervisor is a
// subreaper, which lets it find all descendants, also those in other process groups or sessions.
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

// kvctl __supervise SOCKET GRACE COMMAND [ARGUMENT...]
inline constexpr std::string_view kSuperviseWord = "__supervise";

// From kvctl to the supervisor.
struct SupervisorOrder {
  Duration run_until{};  // As client::TimeSinceBoot(). Counts only without a signal.
  int32_t signal = 0;
  int32_t delivered = 0;  // Not 0: the terminal has sent the signal to the command, too.
};

// From the supervisor to kvctl. The first one counts.
struct CommandEnd {
  enum class Kind : int {
    kExited,      // `number` is the exit code, or 128 + the signal.
    kNotStarted,  // `number` is an errno.
    kEnded,       // By the supervisor.
  };

  Kind kind = Kind::kExited;
  int number = 0;
};

// The main function of that process. `words` follow kSuperviseWord.
// REQUIRES: all signals are blocked; the first order has been sent.
[[nodiscard]] int Supervise(std::span<const std::string> words);

// For exec: pointers into `strings`, and a null pointer.
[[nodiscard]] std::vector<char*> ExecArray(std::vector<std::string>& strings);

}  // namespace kvd::kvctl
