#include "server/resp/scripts/lua_stack.h"

#include <algorithm>
#include <cmath>
#include <cstring>

#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {

std::string_view TextAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

void SetClosures(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const auto [name, function] : functions) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
}

void SetFunctions(lua_State* lua, const char* library, std::initializer_list<luaL_Reg> functions) {
  luaL_findtable(lua, LUA_GLOBALSINDEX, library, static_cast<int>(functions.size()));
  lua_pushnil(lua);
  SetClosures(lua, functions);
  lua_pop(lua, 1);
}

uint64_t WrapToInteger(double number) {
  if (!std::isfinite(number)) return 0;
  const auto magnitude = static_cast<uint64_t>(std::fmod(std::fabs(number), 0x1p64));
  return number < 0 ? 0 - magnitude : magnitude;
}

TableShape ShapeOfTable(lua_State* lua) {
  TableShape shape;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    Sandbox::Step(lua);
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    if (key < 1 || key != std::floor(key)) shape.has_only_indexes = false;
    shape.last_index = std::max(shape.last_index, key);
    ++shape.entries;
  }
  return shape;
}

TextBuilder::TextBuilder(lua_State* lua) : lua_(lua), index_(lua_gettop(lua) + 1) {
  lua_pushnil(lua);
}

void TextBuilder::Append(std::string_view text) {
  if (text.size() > capacity_ - size_) {
    capacity_ = 2 * size_ + text.size() + first_.size();
    data_ = static_cast<char*>(std::memcpy(lua_newuserdata(lua_, capacity_), data_, size_));
    lua_replace(lua_, index_);
  }
  size_ += text.copy(data_ + size_, text.size());
}

}  // namespace kvd::resp
