#include "client/kvctl/cli/help.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/kvctl/cli/exit_code.h"

namespace kvd::kvctl {
namespace {

// One that has no letter is where the others have their name.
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

}  // namespace

std::string OptionTitle(const OptionSpec& option) {
  const std::string letter = option.letter == 0 ? "" : fmt::format("-{}, ", option.letter);
  return fmt::format("{}--{}{}{}", letter, option.name, option.value.empty() ? "" : " ",
                     option.value);
}

std::string GeneralHelp() {
  std::string out =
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
      "\n"
      "Commands, with an example each.\n";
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
  out += "\nOptions of all commands: kvctl --help\n";
  return out;
}

}  // namespace kvd::kvctl
