// The part of the grammar for backups.
//
// Immutable.
#pragma once

#include <string_view>
#include <vector>

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

// Per second. tests/bench/README.md shows what it costs other clients.
inline constexpr std::string_view kDefaultBackupRate = "4MiB";

[[nodiscard]] std::vector<CommandSpec> BackupCommands();

}  // namespace kvd::kvctl
