// The libraries that scripts have. Each function adds its globals to a new interpreter.
//
// cjson, cmsgpack, struct and bit behave like those of Redis. They are kvd's own because the
// sandbox must count their memory and be able to stop them: lua-cjson, for one, allocates outside
// of the interpreter. Debian has no package of cmsgpack or struct.
//
// Pure. Threading: confined to the owner of the interpreter.
#pragma once

#include <string_view>

struct lua_State;

namespace kvd::resp {

// What is safe of Lua's base, string, table and math. It must come first.
void OpenStandardLibrary(lua_State* lua);

// Replaces string.find, match, gmatch and gsub by functions that the sandbox can stop.
void OpenPatternLibrary(lua_State* lua);

void OpenBitLibrary(lua_State* lua);
void OpenJsonLibrary(lua_State* lua);
void OpenMessagePackLibrary(lua_State* lua);
void OpenStructLibrary(lua_State* lua);

// The table `redis`, and math.random. They need a ScriptRun as the sandbox's context.
void OpenRedisLibrary(lua_State* lua);

// Whether `text` is an error of redis.call for arguments that make no command. Such an error is
// raised as a string that begins with its error code.
[[nodiscard]] bool IsArgumentError(std::string_view text);

}  // namespace kvd::resp
