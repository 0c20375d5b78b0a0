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
  std::string variable{};        // NAME=VALUE, beside the environment that kvctl was started with.
  bool reads_input = true;       // False: its standard input is empty.
  Duration grace{};              // Between SIGTERM and SIGKILL.
  bool awaits_children = false;  // Also wait for all its descendants.
};

struct SupervisedEnd {
  CommandEnd end;

  // Ctrl-C or SIGINT has ended the command. A shell stops its script only if kvctl
  // dies of that signal, too.
  bool is_interrupted = false;
};

// Returns how long the command may continue, even if kvctl is suspended meanwhile.
using TimeToRun = std::function<Duration()>;

// Returns when the command has ended. `time_to_run` is asked several times within `grace`. When
// that time is over, the command and its descendants are ended. REQUIRES: this program is kvctl.
[[nodiscard]] SupervisedEnd RunSupervised(const SupervisedCommand& command,
                                          const TimeToRun& time_to_run);

}  // namespace kvd::kvctl
