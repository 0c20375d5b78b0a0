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
    "kvctl: read and write a kvd cluster, see how it is, and change it.\n"
    "\n"
    "usage: kvctl [OPTIONS] COMMAND [ARGUMENTS]\n"
    "\n"
    "To begin:\n"
    "  $ kvd --dev --background    start a node to try\n"
    "  $ kvctl put foo bar         write a value\n"
    "  $ kvctl get foo             read it\n"
    "  $ kvctl ring                the members of the cluster\n"
    "  $ kvctl keys                list the keys\n"
    "  $ kvctl status              is the cluster healthy?\n"
    "  $ kvctl help COMMAND        the options of a command, and examples\n"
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
  return out +
         "\n\nkvctl help --all has examples, the options, the variables and the exit codes.\n";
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
  out += "\nkvctl help COMMAND says more.\n";
  return out;
}

std::string CommandHelp(const CommandSpec& command) {
  std::string out = fmt::format("usage: kvctl {}{}{}\n\n{}\n", command.name,
                                command.usage.empty() ? "" : " ", command.usage, command.text);
  if (!command.more.empty()) out += fmt::format("\n{}\n", command.more);
  if (!command.options.empty()) out += "\nOptions:\n" + OptionList(command.options);
  out += "\nExamples:\n";
  for (const std::string_view example : command.examples) out += fmt::format("  $ {}\n", example);
  out += "\nOptions of all commands: kvctl help --all\n";
  return out;
}

std::string Manual(std::string_view date) {
  ManualPage page({.name = "kvctl",
                   .section = "1",
                   .date = date,
                   .text = "read, write, watch and change a kvd cluster"});
  page.Section("SYNOPSIS");
  page.Typed("kvctl [OPTIONS] COMMAND [ARGUMENTS]");
  page.Section("DESCRIPTION");
  page.Text(
      "kvctl is the client of kvd, a distributed key-value store. Keys and values are bytes. Any\n"
      "node answers for any key: the endpoints are only whom to ask first.\n"
      "\n"
      "Results go to standard output, everything else to standard error. With -o json results and\n"
      "errors are objects, one a line; fields are only ever added. Colour, questions and lines "
      "that\n"
      "are redrawn are for terminals alone.");
  page.Section("OPTIONS");
  page.Text(
      "They may stand before or after the command. A variable holds where the option is not "
      "given.");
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
