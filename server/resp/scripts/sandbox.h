// Runs Lua scripts. They have the libraries of libraries.h, and no way to reach files, clocks or
// other scripts. Their memory and time are limited.
//
// Lua has no state outside of the memory that it allocates. So the libraries are loaded once, and
// restoring the image of that memory gives each script a new interpreter. Loading a long script
// takes longer than running it, so such a script gets an image in which it is loaded too.
//
// Threading: confined to its owner. Each thread that runs scripts has its own.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "server/resp/collections/lru_map.h"
#include "server/resp/scripts/code_cache.h"

struct lua_State;

namespace kvd::resp {

// Whether the Lua library of this process has the fix for CVE-2014-5461, without which a script can
// write beyond the interpreter's stack.
[[nodiscard]] bool IsLuaFixed();

class Sandbox {
 public:
  static constexpr size_t kMaxBytes = size_t{64} << 20U;

  Sandbox(Duration (*cpu_time)(), Duration (*steady_time)());
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  // Sets the CPU time of all following scripts together.
  void Allow(Duration time);

  // Leaves them at most `time` from now on. A running script may call it.
  void Shorten(Duration time);

  // Calls `body` in a new interpreter. Returns the reason if it raises an error or is stopped.
  // `source` is the script for PushScript().
  [[nodiscard]] std::optional<std::string> Run(int (*body)(lua_State*), void* context,
                                               const std::string& source = "");

  // Both count since Allow().
  [[nodiscard]] bool is_out_of_time() const { return is_out_of_time_; }
  [[nodiscard]] Duration time_used() const { return used_; }

  // The rest is for functions that run within `body`.
  [[nodiscard]] static Sandbox& Of(lua_State* lua);
  [[nodiscard]] void* context() const { return context_; }

  // As CodeCache::Load().
  [[nodiscard]] bool PushScript();

  // Makes every further instruction fail, also the one behind a pcall. The first reason counts.
  void Stop(std::string reason);

  // Stops the script if its time is over. Returns whether it may go on.
  [[nodiscard]] bool MayGoOn();

  // Raises an error unless the script may go on.
  static void Check(lua_State* lua);

  // The same, but it seldom reads the clock. For each step of a loop, if a step takes no longer
  // than a pass over the script's memory.
  static void Step(lua_State* lua);

 private:
  static void* Allocate(void* sandbox, void* block, size_t old_size, size_t new_size);
  void RestoreImage();
  [[nodiscard]] bool LoadIntoImage();
  [[nodiscard]] bool MayGrowBy(size_t bytes);
  [[nodiscard]] Duration TimeUsedNow() const;

  Duration (*const cpu_time_)();
  Duration (*const steady_time_)();
  std::vector<char> image_;  // It never moves.
  std::vector<char> pristine_;
  LruMap<std::vector<char>> loaded_images_;  // By source.
  lua_State* lua_;
  CodeCache code_;

  Duration allowed_ = std::chrono::seconds(1);
  Duration used_ = {};  // By the scripts that have ended.
  bool is_out_of_time_ = false;

  // Of the running script.
  void* context_ = nullptr;
  const std::string* source_ = nullptr;
  std::optional<Duration> began_;
  Duration check_at_ = {};  // By the steady clock. The CPU time cannot run out sooner.
  size_t bytes_ = 0;
  size_t unchecked_bytes_ = 0;  // What the steps since the last check can have passed over.
  std::optional<std::string> stop_reason_;
};

}  // namespace kvd::resp
