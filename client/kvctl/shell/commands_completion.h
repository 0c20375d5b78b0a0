// What shells need to complete command lines: a script each, and whoever answers it.
//
// Threading: confined to the main thread.
#pragma once

#include <span>
#include <string>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/shell/completion.h"

namespace kvd::kvctl {

ExitCode PrintCompletionScript(Session& session, const CommandLine& line);

// What could be the last of `words`. Keys, nodes and jobs are those of the cluster, if it answers
// soon; nothing is worth an error. Only files are left for the caller to list.
[[nodiscard]] ShellCompletion FindCompletion(Session& session, std::span<const std::string> words);

// Prints it: a line each, the word, a tab, and what it means; or ":file".
ExitCode PrintCompletion(Session& session, std::span<const std::string> words);

}  // namespace kvd::kvctl
