// kvctl's help pages and manual page, made from its grammar. Help pages fit 80 columns.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] std::string GeneralHelp();

// The first steps and the names of all commands, for a terminal. It fits 24 rows with two prompts.
[[nodiscard]] std::string ShortHelp();

[[nodiscard]] std::string CommandHelp(const CommandSpec& command);

// kvctl(1) in the man(7) language; `date` as in "2026-12-18".
[[nodiscard]] std::string Manual(std::string_view date);

}  // namespace kvd::kvctl
