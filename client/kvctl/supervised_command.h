// Runs a command below a supervisor (supervisor.h), and forwards kvctl's signals to it.
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/kvctl/supervisor.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct SupervisedCommand {
  std::vector<std::string> words{};
  std::string variable{};   // NAME=VALUE, beside the environment that kvctl was started with.
  bool reads_input = true;  // False: its standard input is empty.
  Duration silence{};       // The command is ended if kvctl does not run for so long.
  Duration grace{};         // Between SIGTERM and SIGKILL.
};

// Returns when the command has ended. `may_go_on` is asked several times within `grace`. If it says
// no, the command and its descendants are ended. REQUIRES: this program is kvctl.
[[nodiscard]] CommandEnd RunSupervised(const SupervisedCommand& command,
                                       const std::function<bool()>& may_go_on);

}  // namespace kvd::kvctl
