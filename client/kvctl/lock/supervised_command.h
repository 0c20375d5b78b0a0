// Runs a command below a supervisor (supervisor.h), and forwards kvctl's signals to it.
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/kvctl/lock/supervisor.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct SupervisedCommand {
  std::vector<std::string> words{};
  std::string variable{};        // NAME=VALUE to add to kvctl's initial environment.
  bool reads_input = true;       // Whether it inherits standard input; else it gets /dev/null.
  Duration grace{};              // The time between SIGTERM and SIGKILL when it must be ended.
  bool awaits_children = false;  // Whether to also wait for all descendants of the command.
};

struct SupervisedEnd {
  CommandEnd end;

  // Whether Ctrl-C or SIGINT ended the command. kvctl must then die of SIGINT too, or else a shell
  // script that called kvctl would continue.
  bool is_interrupted = false;
};

// Returns how much longer the command may safely run, even if kvctl is suspended from now on.
using TimeToRun = std::function<Duration()>;

// Runs the command and waits for its end. Calls `time_to_run` several times per `command.grace` to
// renew the command's deadline. If the deadline passes, the command and its descendants are ended.
// REQUIRES: this program is kvctl.
[[nodiscard]] SupervisedEnd RunSupervised(const SupervisedCommand& command,
                                          const TimeToRun& time_to_run);

}  // namespace kvd::kvctl
