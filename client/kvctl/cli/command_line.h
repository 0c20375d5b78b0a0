// Parses a command line against the grammar. Arguments are bytes and pass through unchanged. An
// unknown word that looks like an option is an error, never a key.
//
// Pure. Threading: values.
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
  const CommandSpec* command = nullptr;  // Null: none was named.
  std::vector<std::string> arguments;    // After the command.

  // By name; a flag's value is empty. Global options and the command's own.
  std::map<std::string, std::string, std::less<>> options;

  std::optional<size_t> arguments_before_dashes{};  // nullopt: there was no "--".
  bool resumes_shell = false;  // The process was restarted after Ctrl-C in a shell.

  [[nodiscard]] bool Has(std::string_view option) const { return options.contains(option); }

  // Null if it was not given.
  [[nodiscard]] const std::string* Value(std::string_view option) const;

  [[nodiscard]] bool WantsHelp() const { return Has("help"); }
};

// Options may stand anywhere, as --name=V, --name V, -xV, -x V, or flags together (-qv); after "--"
// everything is an argument. The number of arguments is checked, unless help is asked for. Errors
// say what is wrong and what was probably meant.
Result<CommandLine> ParseCommandLine(const std::vector<std::string>& words);

// As ParseCommandLine(), for an item of a batch. An item has no global options.
Result<CommandLine> ParseItemLine(const std::vector<std::string>& words, const CommandSpec& item);

// Suggests a command. `next` is the following word: other stores have commands of two words.
[[nodiscard]] Failure UnknownCommand(const std::string& word, const std::string& next = {});

// Whether the words ask for JSON output. Works also for words that do not parse.
[[nodiscard]] bool AsksForJson(const std::vector<std::string>& words);

}  // namespace kvd::kvctl
