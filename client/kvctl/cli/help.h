// kvctl's help pages, from its grammar. They fit 80 columns.
//
// Pure. Threading: values.
#pragma once

#include <string>

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

// The common commands, then all of them in groups, and the global options.
[[nodiscard]] std::string GeneralHelp();

// One command: usage, options, examples.
[[nodiscard]] std::string CommandHelp(const CommandSpec& command);

// "-o, --output FORMAT"
[[nodiscard]] std::string OptionTitle(const OptionSpec& option);

}  // namespace kvd::kvctl
