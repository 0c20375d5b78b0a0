#include <initializer_list>

#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

// Lua cannot interrupt a function of its library, so each call must be known to be short.
constexpr double kMaxTableSteps = 1e7;

int CallUnguarded(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

// The repetition of any other text allocates, and is stopped there.
int GuardRepeat(lua_State* lua) {
  if (!TextAt(lua, 1).empty()) return CallUnguarded(lua);
  lua_settop(lua, 1);
  return 1;
}

// A table of few entries can have a huge length.
int GuardLength(lua_State* lua) {
  constexpr double kShort = 1000;
  luaL_checktype(lua, 1, LUA_TTABLE);
  const auto length = static_cast<double>(lua_objlen(lua, 1));
  if (length > kMaxTableSteps) Raise(lua, "the table is too long");
  if (length > kShort) Sandbox::Check(lua);
  return CallUnguarded(lua);
}

// It shifts every index from the given one to the end, also negative ones.
int GuardInsert(lua_State* lua) {
  const auto place = lua_gettop(lua) == 3 ? luaL_checkint(lua, 2) : 0;
  if (place < 0 || place > kMaxTableSteps) Raise(lua, "the position is out of range");
  return GuardLength(lua);
}

// Lua's own count of the results can overflow.
int GuardUnpack(lua_State* lua) {
  const double last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (last - luaL_optint(lua, 2, 1) > kMaxTableSteps) Raise(lua, "too many results to unpack");
  return CallUnguarded(lua);
}

int IsLessInLua(lua_State* lua) {
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

// Always gives an order, because every call of a function is a step of the sandbox.
int GuardSort(lua_State* lua) {
  lua_settop(lua, 2);
  if (lua_isnil(lua, 2)) {
    lua_pop(lua, 1);
    lua_pushcfunction(lua, IsLessInLua);
  }
  return GuardLength(lua);
}

// Lua's own xpcall would run its handler within the hook, where time is not checked.
int CallWithHandler(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushvalue(lua, 1);
  const bool has_failed = lua_pcall(lua, 0, LUA_MULTRET, 0) != 0;
  has_failed ? static_cast<void>(lua_pcall(lua, 1, 1, 0)) : lua_remove(lua, 2);
  lua_pushboolean(lua, has_failed ? 0 : 1);
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

void Guard(lua_State* lua, const char* library, const char* name, lua_CFunction guard) {
  lua_getglobal(lua, library);
  lua_getfield(lua, -1, name);
  SetClosures(lua, {{name, guard}});
  lua_pop(lua, 1);
}

void RemoveFunctions(lua_State* lua, const char* library,
                     std::initializer_list<const char*> names) {
  lua_getglobal(lua, library);
  for (const char* name : names) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  lua_pop(lua, 1);
}

}  // namespace

void OpenStandardLibrary(lua_State* lua) {
  for (const lua_CFunction open : {luaopen_base, luaopen_string, luaopen_table, luaopen_math}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 0);
  }
  RemoveFunctions(lua, "_G",
                  {"collectgarbage", "coroutine", "dofile", "gcinfo", "getfenv", "load", "loadfile",
                   "loadstring", "newproxy", "print", "setfenv"});
  RemoveFunctions(lua, "string", {"dump"});
  SetFunctions(lua, "_G", {{"xpcall", CallWithHandler}});
  Guard(lua, "_G", "unpack", GuardUnpack);
  Guard(lua, "string", "rep", GuardRepeat);
  Guard(lua, "table", "insert", GuardInsert);
  Guard(lua, "table", "remove", GuardLength);
  Guard(lua, "table", "sort", GuardSort);
}

}  // namespace kvd::resp
