// Parses a command line against the grammar. Arguments are bytes and pass through unchanged. An
// unknown word that looks like an option is an error, never a key.
//
// Pure. Threading: no shared state.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/failure.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

struct CommandLine {
  const CommandSpec* command = nullptr;  // The kvctl command; null if none was named.
  std::vector<std::string> arguments;    // The non-option words after the command's name.

  // The values of the given options, global and command-specific, by name. A flag's value is empty.
  std::map<std::string, std::string, std::less<>> options;
  // The number of arguments that preceded "--"; nullopt: there was no "--".
  std::optional<size_t> arguments_before_dashes{};
  bool resumes_shell = false;   // The process was restarted after Ctrl-C in kvctl shell.
  std::string shell_cluster{};  // The id of the cluster that this shell had reached, or empty.

  [[nodiscard]] bool Has(std::string_view option) const { return options.contains(option); }

  // Returns the value of `option`, or null if the option was not given.
  [[nodiscard]] const std::string* Value(std::string_view option) const;

  [[nodiscard]] bool WantsHelp() const { return Has("help"); }
};

// Options may stand anywhere, as --name=V, --name V, -xV, -x V, or flags together (-qv); after "--"
// everything is an argument. The number of arguments is checked, unless help is asked for. Errors
// say what is wrong and what was probably meant.
//
// In a command that has a --key of its own, --key still names the private key if it stands before
// the command or directly after --cert FILE, and in `wait --ready`, `--can-stop` and `--job`.
Result<CommandLine> ParseCommandLine(const std::vector<std::string>& words);

// As ParseCommandLine(), for an item of a batch. An item has no global options.
Result<CommandLine> ParseItemLine(const std::vector<std::string>& words, const CommandSpec& item);

// The error for unknown command `word`, with a suggestion. `next`: the word after it, if any.
[[nodiscard]] Failure UnknownCommand(const std::string& word, const std::string& next = {});

// Whether the words ask for JSON output. Works also for words that do not parse.
[[nodiscard]] bool AsksForJson(const std::vector<std::string>& words);

}  // namespace kvd::kvctl
