// Runs a command below a supervisor (supervisor.h), and forwards kvctl's signals to it.
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/lock/supervisor.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct SupervisedCommand {
  std::vector<std::string> words{};
  std::vector<std::string> variables{};  // Each NAME=VALUE, added to kvctl's initial environment.
  std::optional<int> input{};     // The descriptor for its standard input; nullopt: /dev/null.
  Duration grace{};               // The time between SIGTERM and SIGKILL when it must be ended.
  bool awaits_children = false;   // Whether to also wait for all descendants of the command.
  bool prints_to_stderr = false;  // Whether its standard output goes to kvctl's standard error.
};

struct SupervisedEnd {
  CommandEnd end;

  // Whether Ctrl-C or SIGINT ended the command. kvctl must then die of SIGINT too, or else a shell
  // script that called kvctl would continue.
  bool is_interrupted = false;

  // The last of SIGHUP, SIGINT, SIGQUIT and SIGTERM that kvctl got and forwarded; 0: none.
  int forwarded_signal = 0;
};

// Returns how much longer the command may safely run, even if kvctl is suspended from now on.
using TimeToRun = std::function<Duration()>;

// Runs the command and waits for its end. Calls `time_to_run` several times per `command.grace` to
// renew the command's deadline. If the deadline passes, the command and its descendants are ended.
// REQUIRES: this program is kvctl.
[[nodiscard]] SupervisedEnd RunSupervised(const SupervisedCommand& command,
                                          const TimeToRun& time_to_run);

// What a shell would make of the end of `program`: its exit code, or 128 plus its signal. If it did
// not start, 127 if it is not found, else 126. A command that was ended counts as out of time.
Result<> ResultOfEnd(const std::string& program, const CommandEnd& end);

}  // namespace kvd::kvctl
