// COMMAND: what commands there are, and which of their words are keys.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>

#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"

namespace kvd::resp {

// nullopt for a subcommand that there is not.
[[nodiscard]] std::optional<Reply> DescribeCommands(const Words& words);

}  // namespace kvd::resp
