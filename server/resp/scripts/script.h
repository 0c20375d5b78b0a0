// EVAL: runs a Lua script on the workspace, at the node that was asked. Replicas never run a
// script; they get the writes that it has made.
//
// A script that exceeds a limit fails the workspace's command. Any other error is only its reply.
//
// Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "config/cluster_file.h"
#include "server/resp/codec/reply.h"
#include "server/resp/commands/command.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {

inline constexpr size_t kMaxScriptBytes = size_t{256} << 10U;

// An error if this node runs no scripts.
[[nodiscard]] std::optional<Reply> RefuseScripting(const config::RespSettings& settings,
                                                   bool is_lua_fixed = IsLuaFixed());

// An error if the script is too long, or its shebang is malformed. Its syntax is checked when it
// runs.
[[nodiscard]] std::optional<Reply> RefuseScript(std::string_view source);

// REQUIRES: the command has kRunsScript.
[[nodiscard]] std::string Sha1OfScriptIn(const Call& call);

// Completes a call of EVAL or EVAL_RO whose words have the SHA-1 in place of the source.
void AttachScript(SharedScript script, Call& call);

}  // namespace kvd::resp
