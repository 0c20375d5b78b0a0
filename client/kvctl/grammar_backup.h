// The part of the grammar for backups.
//
// Immutable.
#pragma once

#include <string_view>
#include <vector>

#include "client/kvctl/grammar.h"

namespace kvd::kvctl {

// Per second. It keeps the p99 of other clients within 1.5 times their usual one.
inline constexpr std::string_view kDefaultBackupRate = "4MiB";

[[nodiscard]] std::vector<CommandSpec> BackupCommands();

}  // namespace kvd::kvctl
