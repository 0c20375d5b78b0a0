// EVAL: runs a Lua script on the workspace, at the node that was asked. It may use only the keys
// that it declares. Replicas never run a script; they get the writes that it has made.
//
// Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "server/resp/codec/reply.h"

namespace kvd::resp {

inline constexpr size_t kMaxScriptBytes = size_t{64} << 10U;

// An error if the script is too long. Its syntax is checked when it runs.
[[nodiscard]] std::optional<Reply> RefuseScript(std::string_view source);

}  // namespace kvd::resp
