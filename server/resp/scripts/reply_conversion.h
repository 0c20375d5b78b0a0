// Converts between replies and the values of Lua, by the rules of Redis. A reply that is no number,
// string or array is a table with one field, such as {ok = 'OK'} or {map = {a = 1}}.
//
// Pure. Threading: confined to the owner of the interpreter.
#pragma once

#include <string_view>

#include "server/resp/codec/reply.h"

struct lua_State;

namespace kvd::resp {

// Pushes the table {field = text}.
void PushLine(lua_State* lua, const char* field, std::string_view text);

void PushReply(lua_State* lua, const Reply& reply, Protocol protocol);

// Pushes a field of the table on top of the stack, if it has that type. Ignores metatables.
[[nodiscard]] bool PushField(lua_State* lua, const char* field, int type);

// Pops a value, and makes `out` of it. That counts as work of the ScriptRun, because a table may
// contain itself, or one text many times.
void PopReply(lua_State* lua, Reply& out, int depth = 0);

}  // namespace kvd::resp
