// The settings of one run of kvctl, from flags, environment, cluster file and defaults, in this
// order of precedence. The address of the cluster may also come from a context (contexts.h).
//
// Threading: values.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "client/client.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/failure.h"
#include "client/kvctl/cli/result.h"
#include "common/status.h"

namespace kvd::kvctl {

enum class Format : uint8_t { kText, kJson, kTable, kRaw, kHex, kBase64 };

struct Settings {
  client::Options client;      // Its timeout is that of the whole command.
  bool timeout_given = false;  // Only a given timeout limits long-running commands.
  Format output = Format::kText;
  bool out_colour = false;
  bool err_colour = false;
  bool quiet = false;
  bool verbose = false;
  bool yes = false;           // --yes: no confirmation is needed.
  bool on_terminal = false;   // Standard input and output are terminals.
  bool may_ask = false;       // Questions are allowed.
  bool animated = false;      // Lines on standard error may be redrawn.
  std::string asked_by;       // USER@HOST, as jobs show it: at most 128 bytes.
  std::string home;           // Empty: HOME is not set.
  std::string contexts_file;  // Empty: the environment names no home.
  std::string history_file;   // Of `kvctl shell`; empty as above.
};

// The facts about the process that settings depend on.
struct Surroundings {
  // An environment variable; nullopt if it is not set.
  std::function<std::optional<std::string>(std::string_view name)> environment;
  bool in_is_terminal = false;
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  std::string host{};  // The host name.

  // Returns the path to use for the file name -; see FileOfStandardInput().
  std::function<StatusOr<std::string>()> input_file{};
};

// Fails with a usage error that names the flag or variable. A format from the environment that the
// command does not have is ignored, one from a flag is an error.
Result<Settings> MakeSettings(const CommandLine& line, const Surroundings& around);

}  // namespace kvd::kvctl
