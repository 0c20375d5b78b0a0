// The part of the grammar that reads and writes keys.
//
// Immutable.
#pragma once

#include <span>
#include <vector>

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

inline constexpr OptionSpec kKeyEncoding{
    .name = "key-encoding", .value = "hex|base64", .text = "KEY is given in hex or base64"};

[[nodiscard]] std::vector<CommandSpec> DataCommands();
[[nodiscard]] std::vector<CommandSpec> CoordinationCommands();
[[nodiscard]] std::vector<CommandSpec> RangeCommands();

// What an item of `kvctl batch` can be.
[[nodiscard]] std::span<const CommandSpec> BatchItemCommands();

}  // namespace kvd::kvctl
