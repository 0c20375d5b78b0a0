#include "client/kvctl/cli/help.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/kvctl/cli/exit_code.h"
#include "common/manual_page.h"

namespace kvd::kvctl {
namespace {

std::string OptionTitle(const OptionSpec& option) {
  const std::string letter = option.letter == 0 ? "" : fmt::format("-{}, ", option.letter);
  return fmt::format("{}--{}{}{}", letter, option.name, option.value.empty() ? "" : " ",
                     option.value);
}

// Indents an option without a letter, so that all long names line up.
std::string Aligned(const OptionSpec& option) {
  return (option.letter == 0 ? "    " : "") + OptionTitle(option);
}

std::string OptionList(std::span<const OptionSpec> options) {
  size_t width = 0;
  for (const OptionSpec& option : options) width = std::max(width, Aligned(option).size());
  std::string out;
  for (const OptionSpec& option : options) {
    out += fmt::format("  {:<{}}  {}\n", Aligned(option), width, option.text);
  }
  return out;
}

void AddOptions(std::span<const OptionSpec> options, ManualPage& page) {
  for (const OptionSpec& option : options) {
    std::string text(option.text);
    if (!option.environment.empty()) text += fmt::format(" ({})", option.environment);
    page.Item(OptionTitle(option), text);
  }
}

void AddCommand(const CommandSpec& command, ManualPage& page) {
  page.Subsection(command.name);
  page.Item(
      fmt::format("kvctl {}{}{}", command.name, command.usage.empty() ? "" : " ", command.usage),
      command.text);
  page.Text(command.more);
  AddOptions(command.options, page);
  std::string examples;
  for (const std::string_view example : command.examples)
    examples += fmt::format("  {}\n", example);
  page.Text(examples);
}

constexpr std::string_view kFirstSteps =
    "kvctl reads and writes the keys of a kvd cluster, and manages the cluster.\n"
    "\n"
    "usage: kvctl [OPTIONS] COMMAND [ARGUMENTS]\n"
    "\n"
    "To begin:\n"
    "  $ kvd --dev --background    start a local node for testing\n"
    "  $ kvctl put foo bar         write a value\n"
    "  $ kvctl get foo             read the value\n"
    "  $ kvctl ring                show the members of the cluster\n"
    "  $ kvctl keys                list the keys\n"
    "  $ kvctl status              check the health of the cluster\n"
    "  $ kvctl help COMMAND        show a command's options and examples\n"
    "\n";

}  // namespace

std::string ShortHelp() {
  constexpr size_t kIndent = 23;
  constexpr size_t kColumns = 80;
  std::string out(kFirstSteps);
  std::string_view group;
  for (const CommandSpec& command : Commands()) {
    const size_t column = out.size() - out.rfind('\n') - 1;
    if (std::exchange(group, command.group) != command.group) {
      out += fmt::format("{}{:<{}}", column == 0 ? "" : "\n", fmt::format("{}:", group), kIndent);
    } else if (column + 1 + command.name.size() >= kColumns) {
      out += "\n" + std::string(kIndent, ' ');
    }
    out += fmt::format(" {}", command.name);
  }
  return out + "\n\nRun kvctl help --all for examples, global options, variables and exit codes.\n";
}

std::string GeneralHelp() {
  std::string out = fmt::format("{}Commands, with an example each.\n", kFirstSteps);
  std::string_view group;
  for (const CommandSpec& command : Commands()) {
    if (std::exchange(group, command.group) != command.group) out += fmt::format("\n{}:\n", group);
    out += fmt::format("  {:<10} {}\n             $ {}\n", command.name, command.text,
                       command.examples.front());
  }
  out += "\nOptions, before or after the command:\n" + OptionList(GlobalOptions());
  out += "\nVariables, where the option is not given:\n";
  for (const OptionSpec& option : GlobalOptions()) {
    if (option.environment.empty()) continue;
    out += fmt::format("  {:<20}  --{}\n", option.environment, option.name);
  }
  out += "\nExit codes:\n";
  for (const auto& [code, text] : ExitCodeMeanings()) {
    out += fmt::format("  {:>2}  {}\n", static_cast<int>(code), text);
  }
  out += "\nRun kvctl help COMMAND for the details of a command.\n";
  return out;
}

std::string CommandHelp(const CommandSpec& command) {
  std::string out = fmt::format("usage: kvctl {}{}{}\n\n{}\n", command.name,
                                command.usage.empty() ? "" : " ", command.usage, command.text);
  if (!command.more.empty()) out += fmt::format("\n{}\n", command.more);
  if (!command.options.empty()) out += "\nOptions:\n" + OptionList(command.options);
  out += "\nExamples:\n";
  for (const std::string_view example : command.examples) out += fmt::format("  $ {}\n", example);
  out += "\nRun kvctl help --all for the global options and the exit codes.\n";
  return out;
}

std::string Manual(std::string_view date) {
  ManualPage page({.name = "kvctl",
                   .section = "1",
                   .date = date,
                   .text = "read, write and watch keys, and manage a kvd cluster"});
  page.Section("SYNOPSIS");
  page.Typed("kvctl [OPTIONS] COMMAND [ARGUMENTS]");
  page.Section("DESCRIPTION");
  page.Text(
      "kvctl is the command-line client of kvd, a distributed key-value store. Keys\n"
      "and values can contain any bytes. Any node can answer a request for any key, so\n"
      "the endpoints only determine which nodes kvctl contacts first.\n"
      "\n"
      "Results go to standard output, and all other messages go to standard error.\n"
      "With -o json, each result or error is one JSON object on one line. Later\n"
      "releases may add fields, but never remove them. kvctl uses colour, asks\n"
      "questions and redraws lines only on a terminal.");
  page.Section("OPTIONS");
  page.Text(
      "These options can appear before or after the command. If an option is not\n"
      "given, kvctl uses the environment variable shown in parentheses.");
  AddOptions(GlobalOptions(), page);
  page.Section("COMMANDS");
  for (const CommandSpec& command : Commands()) AddCommand(command, page);
  page.Section("EXIT STATUS");
  for (const auto& [code, text] : ExitCodeMeanings()) {
    page.Item(std::to_string(static_cast<int>(code)), text);
  }
  page.Section("SEE ALSO");
  page.Text("kvd(8), kvd.yaml(5)");
  return page.text();
}

}  // namespace kvd::kvctl
