// Moves texts and functions between C++ and the stack of Lua.
//
// Lua reports errors by longjmp(). A C function that it calls must therefore have no local object
// with a destructor while it calls Lua. Nothing here has one.
//
// Pure. Threading: confined to the owner of the interpreter.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <lua.hpp>
#include <string_view>

namespace kvd::resp {

// `format` is that of lua_pushfstring(). The message gets the line of the script before it.
template <typename... Arguments>
[[noreturn]] void Raise(lua_State* lua, const char* format, Arguments... arguments) {
  luaL_error(lua, format, arguments...);
  std::abort();
}

// Raises an error unless the value is a string or a number. A zero byte follows the text.
[[nodiscard]] std::string_view TextAt(lua_State* lua, int index);

void PushText(lua_State* lua, std::string_view text);

// Adds `functions` to the table below the top of the stack. Pops the top, which becomes their
// upvalue.
void SetClosures(lua_State* lua, std::initializer_list<luaL_Reg> functions);

// Adds `functions` to a global table, which is created if it does not exist.
void SetFunctions(lua_State* lua, const char* library, std::initializer_list<luaL_Reg> functions);

// The integer part of `number` modulo 2^64; 0 if it is not finite.
[[nodiscard]] uint64_t WrapToInteger(double number);

struct TableShape {
  size_t entries = 0;
  bool has_only_indexes = true;  // All keys are integers from 1 on.
  double last_index = 0;
};

// Of the table on top of the stack.
[[nodiscard]] TableShape ShapeOfTable(lua_State* lua);

// A text that grows within the memory of the interpreter. It pushes one value, which must stay in
// its place. Unlike luaL_Buffer, it leaves the stack above that to its user.
class TextBuilder {
 public:
  explicit TextBuilder(lua_State* lua);
  TextBuilder(const TextBuilder&) = delete;
  TextBuilder& operator=(const TextBuilder&) = delete;

  void Append(std::string_view text);
  void Append(char byte) { Append({&byte, 1}); }
  void Clear() { size_ = 0; }

  [[nodiscard]] std::string_view text() const { return {data_, size_}; }

 private:
  lua_State* const lua_;
  const int index_;
  std::array<char, 256> first_ = {};
  char* data_ = first_.data();
  size_t capacity_ = first_.size();
  size_t size_ = 0;
};

}  // namespace kvd::resp
