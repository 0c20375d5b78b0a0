// One run of a script: the context of its sandbox. It holds all objects that functions called by
// Lua need; lua_stack.h says why.
//
// Pure. Threading: confined to the owner of the interpreter.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "server/resp/codec/reply.h"
#include "server/resp/commands/workspace.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {

struct ScriptRun {
  [[nodiscard]] static ScriptRun& Of(lua_State* lua) {
    return *static_cast<ScriptRun*>(Sandbox::Of(lua).context());
  }

  const std::string& source;
  std::span<const std::string> keys;
  std::span<const std::string> arguments;
  bool may_write = false;
  Workspace& workspace;
  uint64_t random_state = 0;
  Protocol protocol = Protocol::kResp2;  // That of redis.setresp(), not of the client.

  Reply answered = {};
  int failed_line = 0;
  Reply result = {};
};

}  // namespace kvd::resp
