// Runs Lua scripts. They have the libraries string, table and math, and no way to reach files,
// clocks, random numbers or other scripts. Their memory and time are limited.
//
// Lua has no state outside of the memory that it allocates. So the libraries are loaded once, and
// restoring the image of that memory gives each script a new interpreter.
//
// Lua reports errors by longjmp(). A C function that it calls must therefore have no local object
// with a destructor while it calls Lua.
//
// Threading: confined to its owner.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "common/clock.h"

struct lua_State;
struct lua_Debug;

namespace kvd::resp {

class Sandbox {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20U;
  static constexpr Duration kMaxTime = std::chrono::milliseconds(20);

  Sandbox(Duration (*cpu_time)(), Duration (*steady_time)());
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  // Calls `body` with the libraries loaded and `argument` as its first argument. Returns the
  // message of its error, if it fails.
  [[nodiscard]] std::optional<std::string> Run(int (*body)(lua_State*), void* argument);

  [[nodiscard]] Duration time_used() const { return cpu_time_() - began_; }  // Since Run() began.

 private:
  static void* Allocate(void* sandbox, void* block, size_t old_size, size_t new_size);
  static void CheckTime(lua_State* lua, lua_Debug* where);

  Duration (*const cpu_time_)();
  Duration (*const steady_time_)();
  std::vector<char> image_;  // It never moves.
  std::vector<char> pristine_;
  lua_State* lua_;
  Duration began_ = {};
  Duration check_at_ = {};  // By the steady clock. The CPU time cannot run out sooner.
  size_t bytes_ = 0;
};

}  // namespace kvd::resp
