// A Lua interpreter for one run of one script. It has the libraries string, table and math, and no
// way to reach files, clocks, random numbers or other scripts. Its memory and time are limited.
//
// Lua reports errors by longjmp(). A C function that it calls must therefore have no local object
// with a destructor while it calls Lua.
//
// Threading: confined to its owner.
#pragma once

#include <chrono>
#include <cstddef>

#include "common/clock.h"

struct lua_State;
struct lua_Debug;

namespace kvd::resp {

class Sandbox {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20U;
  static constexpr Duration kMaxTime = std::chrono::milliseconds(20);

  explicit Sandbox(Duration (*cpu_time)());
  ~Sandbox();
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  // Calls `body` with the libraries loaded and `argument` as its first argument. Returns nullptr,
  // or the message of its error, which lives as long as the sandbox.
  [[nodiscard]] const char* Run(int (*body)(lua_State*), void* argument);

  [[nodiscard]] Duration time_used() const { return cpu_time_() - began_; }

 private:
  static void* Allocate(void* sandbox, void* block, size_t old_size, size_t new_size);
  static void CheckTime(lua_State* lua, lua_Debug* where);

  Duration (*const cpu_time_)();
  const Duration began_;
  size_t bytes_ = 0;
  lua_State* const lua_;
};

}  // namespace kvd::resp
