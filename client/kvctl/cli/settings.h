// The settings of one run of kvctl, from flags, environment, cluster file and defaults, in this
// order of precedence. The address of the cluster may also come from a context (contexts.h).
//
// Threading: no shared state.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/failure.h"
#include "client/kvctl/cli/members_file.h"
#include "client/kvctl/cli/result.h"
#include "common/status.h"

namespace kvd::kvctl {

enum class Format : uint8_t { kText, kJson, kTable, kRaw, kHex, kBase64 };

struct Settings {
  // Connection options. The timeout covers the whole command. Each command that reads values must
  // check client::Entry::has_parts.
  client::Options client{.accepts_parts = true};
  bool timeout_given = false;  // The user set a timeout; only then does it limit long commands.
  std::optional<client::Options> target;  // Of replicate: the cluster that its --to options name.
  bool knows_of_cluster = true;     // The user has named one, or this machine has traces of one.
  std::string unread_cluster_file;  // One that kvd would find, if the user has named no cluster.
  std::string tls_context;          // The name of the context that has given TLS files, if any.
  Format output = Format::kText;
  bool out_colour = false;
  bool err_colour = false;
  bool quiet = false;
  bool verbose = false;
  bool yes = false;           // --yes: no confirmation is needed.
  bool on_terminal = false;   // Standard input and output are terminals.
  bool may_ask = false;       // kvctl may prompt the user for confirmation.
  bool animated = false;      // Lines on standard error may be redrawn.
  std::string asked_by;       // USER@HOST, shown as the requester of jobs; at most 128 bytes.
  std::string home;           // The value of $HOME; empty if it is not set.
  std::string lock_guard;     // The value of $KVCTL_LOCK_GUARD; empty if it is not set.
  std::string contexts_file;  // The path of the saved contexts; empty if no home folder is set.
  std::string history_file;   // The path of the shell's history; empty if no home folder is set.

  // Where the members behind `client` and `target` are remembered. These are set for a context, and
  // by KVCTL_MEMBERS_FILE. The connection options already include what the files say.
  std::optional<MembersFile> members;
  std::optional<MembersFile> target_members;
  bool is_members_file_named = false;  // The variable has named it, so errors are worth a warning.
};

// The facts about the process that settings depend on.
struct Surroundings {
  // Looks up an environment variable; returns nullopt if it is not set.
  std::function<std::optional<std::string>(std::string_view name)> environment;
  bool in_is_terminal = false;
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  std::string host{};

  // Returns a path to use when a file option is "-" (standard input); see FileOfStandardInput().
  std::function<StatusOr<std::string>()> input_file{};
};

// Builds the settings, or fails with a usage error naming the flag or variable. An output format
// that the command lacks is ignored if it comes from the environment, and an error if from a flag.
Result<Settings> MakeSettings(const CommandLine& line, const Surroundings& around);

}  // namespace kvd::kvctl
