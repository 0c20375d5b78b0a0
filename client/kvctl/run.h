// kvctl: one command per run, for people and for scripts.
//
// The words are parsed (command_line.h) against the table of commands (grammar.h), and give the
// settings (settings.h). The function of the command prints its output and returns a Result
// (result.h). A failure in that result becomes a message and an exit code.
//
// A folder includes only those before it in this list:
//   term      the terminal: escaping, tables, signals
//   cli       grammar, help, settings, failures, and the session that commands share
//   cert      certificates, with OpenSSL
//   jobs      changes of the cluster, progress, and displays that refresh
//   bulk      many keys at once; the impact of a command, and the keys that it displaces
//   keys      keys, scans and batches
//   lock      lock, session and their supervisor
//   watch     watch, wait --key, and waiting through outages
//   events    event logs
//   health    what is wrong with a cluster, and what to do; tests/advice follows that advice
//   status    status, ring, doctor, prefer, verify, top and the like
//   rolling   restarting one node after another
//   access    editing the policy, and waiting for all nodes
//   transfer  export and import
//   backup, undo, replicate, bench and shell: these commands, and those that go with them
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/term/console.h"

namespace kvd::kvctl {

using Environment = std::function<std::optional<std::string>(std::string_view name)>;

// Runs the command line `words`, which lacks the program's name. Results go to the console's
// standard output, everything else to its standard error.
[[nodiscard]] ExitCode Run(const std::vector<std::string>& words, const Environment& environment,
                           Console& console);

}  // namespace kvd::kvctl
