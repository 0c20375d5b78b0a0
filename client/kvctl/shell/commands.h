// The commands about kvctl itself: shell, context, completion, version and help.
//
// Threading: confined to the main thread.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/shell/completion.h"

namespace kvd::kvctl {

// The first argument of a process that resumes an interactive shell after Ctrl-C. The id of the
// shell's cluster is appended once it is known.
inline constexpr std::string_view kResumeShellWord = "__shell";

[[nodiscard]] CommandSpec ShellCommand();
[[nodiscard]] CommandSpec ContextCommand();
[[nodiscard]] std::vector<CommandSpec> InfoCommands();

Result<> ShowVersion(Session& session, const CommandLine& line);

// Finds completions for the last of `words`. Keys, nodes and jobs come from the cluster, and are
// left out if it does not answer quickly. The caller lists files itself.
[[nodiscard]] ShellCompletion FindCompletion(Session& session, std::span<const std::string> words);

// Prints a line per completion (word, tab, description), or ":file" to have file names completed.
Result<> PrintCompletion(Session& session, std::span<const std::string> words);

}  // namespace kvd::kvctl
