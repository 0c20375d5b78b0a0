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
  std::string_view name;     // Without the dashes.
  char letter = 0;           // 0: none.
  std::string_view value{};  // The name of its value; empty: it takes none.
  std::string_view environment{};
  std::string_view text{};     // For the help, one line.
  bool appends = false;        // Repeated values are joined by commas.
  std::string_view choices{};  // As CommandSpec::choices; empty: `value` is used.
  bool once = false;           // Repeating the option is an error.
};

struct CommandSpec {
  static constexpr size_t kAnyNumber = 1'000'000;

  std::string_view name;
  Result<> (*run)(Session&, const CommandLine&) = nullptr;  // Null for an item of a batch.
  std::string_view alias{};                                 // Hidden; empty: none.
  std::string_view usage{};                                 // After the name.
  std::string_view text{};                                  // One line, for the list of commands.
  std::string_view more{};                                  // Further lines, for its own help.
  std::vector<std::string_view> examples{};
  size_t min_arguments = 0;
  size_t max_arguments = 0;
  std::string_view instead_of_arguments{};  // An option with which no argument is needed.
  bool takes_numbers = false;               // After the first argument, -5 is an argument too.
  bool runs_command = false;                // The arguments after the first must follow "--".
  bool prints_bytes = false;  // The command has the output formats raw, hex and base64.

  // For completion: the choices for each argument, as in "add|rm CONTEXT". The last entry also
  // covers further arguments. KEY, NODE, JOB, CONTEXT, COMMAND and FILE stand for the existing
  // ones; any other word in capitals is not completed.
  std::string_view choices{};
  std::vector<OptionSpec> options{};

  std::string_view group{};  // Its heading in the help.
};

// The options that every command takes, anywhere on the command line.
[[nodiscard]] std::span<const OptionSpec> GlobalOptions();

// In the order of the help. Defined in run.cc, which may include every sub-folder.
[[nodiscard]] std::span<const CommandSpec> Commands();

// By name or alias; null if there is none.
[[nodiscard]] const CommandSpec* FindCommand(std::string_view name);

}  // namespace kvd::kvctl
