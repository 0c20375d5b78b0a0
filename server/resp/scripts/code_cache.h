// Compiles scripts, and keeps their bytecode for later interpreters. It is emptied when it is full.
//
// Lua does not verify bytecode, which can therefore write anywhere in memory. Only bytecode that
// was compiled here is ever loaded.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <string>

#include "common/lookup_map.h"

struct lua_State;

namespace kvd::resp {

class CodeCache {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20U;
  // A program that writes its arguments into its scripts makes a new one with each call.
  static constexpr size_t kMaxScripts = 1024;

  // Pushes the script as a function. Otherwise pushes the compiler's message, and returns false.
  // A first line that begins with #! is left out. REQUIRES: `lua` runs in a Sandbox.
  [[nodiscard]] bool Load(lua_State* lua, const std::string& source);

  // nullptr unless the script was compiled. Valid until the next Load().
  [[nodiscard]] const std::string* Find(const std::string& source) const;

 private:
  void Keep(lua_State* lua, const std::string& source);

  LookupMap<std::string, std::string> by_source_;
  size_t bytes_ = 0;
};

}  // namespace kvd::resp
