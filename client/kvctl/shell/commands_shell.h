// shell: one command after the other, without typing "kvctl" and where the cluster is. All of them
// run in this process and on one connection.
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// The first word of a run that goes on with a shell in which somebody pressed Ctrl-C.
inline constexpr std::string_view kShellGoesOn = "__shell";

struct ShellWorld {
  using Words = std::vector<std::string>;

  // Runs the words as kvctl would, with the settings and contexts of this moment. `work`, if given,
  // takes the place of their command.
  std::function<ExitCode(const Words& words, const std::function<ExitCode(Session&)>& work)> run;

  ShellState& state;
  bool goes_on = false;
};

ExitCode Shell(Session& session, const CommandLine& line, const ShellWorld& world);

}  // namespace kvd::kvctl
