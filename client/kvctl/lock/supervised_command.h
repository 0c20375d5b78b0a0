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

  // Ctrl-C or SIGINT has ended the command. A shell stops its script only if kvctl
  // dies of that signal, too.
  bool is_interrupted = false;
};

// Returns how long the command may continue, even if kvctl is suspended meanwhile.
using TimeToRun = std::function<Duration()>;

// Runs the command to its end. Calls `time_to_run` several times per `grace`; when the time that it
// returned runs out, ends the command and its descendants. REQUIRES: this program is kvctl.
[[nodiscard]] SupervisedEnd RunSupervised(const SupervisedCommand& command,
                                          const TimeToRun& time_to_run);

}  // namespace kvd::kvctl
