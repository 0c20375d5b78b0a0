// Runs the command of `watch --exec` for one event. The event reaches it through the environment
// and standard input, and is never part of the text that the shell reads.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/lock/supervised_command.h"
#include "client/watch.h"

namespace kvd::kvctl {

// Runs `command` with /bin/sh and waits for its end. Fails with the command's exit code unless that
// is 0, and with NotDoneInTime() if `time_to_run` has ended it. A signal that arrives meanwhile is
// forwarded to the command, and is raised in this process afterwards.
Result<> RunForEvent(const std::string& command, const client::WatchEvent& event,
                     const TimeToRun& time_to_run);

// Likewise for a whole update, whose `lines` are the command's standard input.
Result<> RunForUpdate(const std::string& command, const std::string& lines,
                      const TimeToRun& time_to_run);

}  // namespace kvd::kvctl
