// The commands and options of kvctl, as data. The parser, the help, the manual page, completion and
// the dispatch of commands all read this one table. Each entry is defined beside its function.
//
// Immutable.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

class Session;
struct CommandLine;

struct OptionSpec {
  std::string_view name;     // The long name, without the dashes.
  char letter = 0;           // The short name, such as 'o' for -o; 0 if the option has none.
  std::string_view value{};  // The placeholder for its value, such as FORMAT; empty: no value.
  std::string_view environment{};
  std::string_view text{};
  bool appends = false;        // Repeated values are joined by commas.
  std::string_view choices{};  // Completions, as in CommandSpec::choices; empty: use `value`.
  bool once = false;           // Repeating the option is an error.
};

// The --key of watch and wait is stored under this name, because the global --key is the private
// key of a certificate. command_line.h says which of the two is meant.
inline constexpr std::string_view kWatchedKey = "watched-key";

struct CommandSpec {
  static constexpr size_t kAnyNumber = 1'000'000;

  std::string_view name;
  Result<> (*run)(Session&, const CommandLine&) = nullptr;  // Runs it; null for a batch item.
  std::string_view alias{};                                 // A second, hidden name; may be empty.
  std::string_view usage{};                                 // The usage line, after the name.
  std::string_view text{};                                  // A one-line summary for the help.
  std::string_view more{};                                  // Details for the command's help page.
  std::vector<std::string_view> examples{};
  size_t min_arguments = 0;
  size_t max_arguments = 0;
  std::string_view instead_of_arguments{};  // An option that makes the arguments optional.
  // Whether a word such as -5 after the first argument is a negative number, and not an option.
  bool takes_numbers = false;
  // Whether the arguments after the first are a program to run. They must then follow "--".
  bool runs_command = false;
  bool prints_bytes = false;  // The command has the output formats raw, hex and base64.

  // For completion: the choices for each argument, as in "add|rm CONTEXT". The last entry also
  // covers further arguments. KEY, NODE, JOB, CONTEXT, COMMAND and FILE stand for the existing
  // ones; any other word in capitals is not completed.
  std::string_view choices{};
  std::vector<OptionSpec> options{};

  std::string_view group{};  // The heading under which the help lists the command.
};

// The options that every command takes, anywhere on the command line.
[[nodiscard]] std::span<const OptionSpec> GlobalOptions();

// All commands, in the order of the help. Defined in run.cc, which may include every sub-folder.
[[nodiscard]] std::span<const CommandSpec> Commands();

// Finds a command by its name or alias; null if there is no such command.
[[nodiscard]] const CommandSpec* FindCommand(std::string_view name);

}  // namespace kvd::kvctl
