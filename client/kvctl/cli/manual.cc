#include "client/kvctl/cli/manual.h"

#include <fmt/format.h>

#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/cli/help.h"
#include "common/manual_page.h"

namespace kvd::kvctl {
namespace {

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

}  // namespace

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
