// The first line of a script, if it is like `#!lua flags=no-writes,allow-stale`.
//
// Pure. Threading: no shared state.
#pragma once

#include <string_view>
#include <variant>

#include "server/resp/codec/reply.h"

namespace kvd::resp {

// What a script says about itself. Redis' other flags are accepted, and mean nothing here.
enum class ScriptWrites { kUnknown, kPossibly, kNever };

// Without its line break. Empty if the script has no such line.
[[nodiscard]] std::string_view ShebangOf(std::string_view source);

// An error if the line is malformed.
[[nodiscard]] std::variant<ScriptWrites, Reply> ReadShebang(std::string_view source);

}  // namespace kvd::resp
