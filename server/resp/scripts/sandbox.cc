#include "server/resp/scripts/sandbox.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <initializer_list>
#include <lua.hpp>
#include <string_view>

#include "common/check.h"

namespace kvd::resp {
namespace {

constexpr int kInstructionsPerCheck = 20;

// Lua cannot interrupt a function of its library, so each call must be known to be short.
constexpr double kMaxSteps = 1e7;

std::string_view TextArgument(lua_State* lua, int index) {
  size_t size = 0;
  const char* text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

// The length of the part at the beginning of `pattern` that matches one byte.
size_t LengthOfClass(std::string_view pattern) {
  if (pattern.front() != '[')
    return std::min<size_t>(pattern.front() == '%' ? 2 : 1, pattern.size());
  size_t at = pattern.starts_with("[^") ? 2 : 1;
  do {
    at += at < pattern.size() && pattern[at] == '%' ? 2 : 1;
  } while (at < pattern.size() && pattern[at] != ']');
  return std::min(at + 1, pattern.size());
}

// An upper bound on the steps of matching `pattern` anywhere in a text of `size` bytes. Each
// repetition multiplies the ways in which the matcher can divide the text.
double StepsOfMatch(std::string_view pattern, size_t size, bool may_anchor) {
  constexpr std::string_view kRepeating = "*+-";
  constexpr std::string_view kScanning = "b123456789";  // Behind %.
  const auto length = static_cast<double>(size);
  double steps = 1 + static_cast<double>(pattern.size()) / 8;
  double choices = 0;
  const auto choose = [&] {
    choices += 1;
    steps *= (length + choices) / choices;
  };
  if (!may_anchor || !pattern.starts_with('^')) choose();
  while (!pattern.empty()) {
    const std::string_view part = pattern.substr(0, LengthOfClass(pattern));
    pattern.remove_prefix(part.size());
    if (part.size() == 2 && part[0] == '%' && kScanning.find(part[1]) != kScanning.npos) choose();
    if (part == "%b") pattern.remove_prefix(std::min<size_t>(2, pattern.size()));
    if (part == "(" || part == ")" || pattern.empty()) continue;
    const bool repeats = kRepeating.find(pattern.front()) != kRepeating.npos;
    const bool is_optional = pattern.front() == '?';
    if (repeats) choose();
    if (is_optional) steps *= 2;
    if (repeats || is_optional) pattern.remove_prefix(1);
  }
  return steps;
}

int CallUnguarded(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

int MatchIfQuick(lua_State* lua, double steps) {
  constexpr size_t kMaxPatternBytes = 1024;  // The matcher recurses for each part of a pattern.
  if (steps <= kMaxSteps && lua_objlen(lua, 2) <= kMaxPatternBytes) return CallUnguarded(lua);
  return luaL_error(lua, "the pattern could take too long on this text; simplify it");
}

template <bool kMayAnchor>
int GuardMatch(lua_State* lua) {
  return MatchIfQuick(lua,
                      StepsOfMatch(TextArgument(lua, 2), TextArgument(lua, 1).size(), kMayAnchor));
}

int GuardFind(lua_State* lua) {
  if (lua_toboolean(lua, 4) == 0) return GuardMatch<true>(lua);
  return MatchIfQuick(lua, static_cast<double>(TextArgument(lua, 1).size()));
}

// Each match may walk through the whole replacement, even if that adds nothing.
int GuardSubstitute(lua_State* lua) {
  const size_t size = TextArgument(lua, 1).size();
  const size_t replacement = lua_type(lua, 3) == LUA_TSTRING ? lua_objlen(lua, 3) : 0;
  return MatchIfQuick(lua, StepsOfMatch(TextArgument(lua, 2), size, /*may_anchor=*/true) +
                               static_cast<double>(size * replacement));
}

int GuardRepeat(lua_State* lua) {
  if (luaL_checkint(lua, 2) <= kMaxSteps / 4) return CallUnguarded(lua);
  return luaL_error(lua, "too many repetitions");
}

// A table of few entries can have a huge length.
int GuardLength(lua_State* lua) {
  if (static_cast<double>(lua_objlen(lua, 1)) <= kMaxSteps) return CallUnguarded(lua);
  return luaL_error(lua, "the table is too long");
}

// It shifts every index from the given one to the end, also negative ones.
int GuardInsert(lua_State* lua) {
  const auto place = lua_gettop(lua) == 3 ? luaL_checkint(lua, 2) : 0;
  if (place >= 0 && place <= kMaxSteps) return GuardLength(lua);
  return luaL_error(lua, "the position is out of range");
}

// Lua's own count of the results can overflow.
int GuardUnpack(lua_State* lua) {
  const double last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (last - luaL_optint(lua, 2, 1) <= kMaxSteps) return CallUnguarded(lua);
  return luaL_error(lua, "too many results to unpack");
}

int IsLess(lua_State* lua) {
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

// Always gives an order, because time is checked at every call of a function.
int GuardSort(lua_State* lua) {
  lua_settop(lua, 2);
  if (lua_isnil(lua, 2)) {
    lua_pop(lua, 1);
    lua_pushcfunction(lua, IsLess);
  }
  return GuardLength(lua);
}

void Guard(lua_State* lua, const char* library, const char* name, lua_CFunction guard) {
  lua_getglobal(lua, library);
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, guard, 1);
  lua_setfield(lua, -2, name);
  lua_pop(lua, 1);
}

void Remove(lua_State* lua, const char* library, std::initializer_list<const char*> names) {
  lua_getglobal(lua, library);
  for (const char* name : names) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  lua_pop(lua, 1);
}

int RefuseGlobal(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    luaL_optstring(lua, 2, "?"));
}

int OpenLibraries(lua_State* lua) {
  for (const lua_CFunction open : {luaopen_base, luaopen_string, luaopen_table, luaopen_math}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 0);
  }
  // xpcall would run its handler while time is not checked.
  Remove(lua, "_G",
         {"collectgarbage", "coroutine", "dofile", "gcinfo", "getfenv", "load", "loadfile",
          "loadstring", "newproxy", "print", "setfenv", "xpcall"});
  Remove(lua, "math", {"random", "randomseed"});
  Remove(lua, "string", {"dump", "gfind"});
  Remove(lua, "table", {"foreach", "foreachi"});
  Guard(lua, "_G", "unpack", GuardUnpack);
  Guard(lua, "string", "find", GuardFind);
  Guard(lua, "string", "match", GuardMatch<true>);
  Guard(lua, "string", "gmatch", GuardMatch<false>);
  Guard(lua, "string", "gsub", GuardSubstitute);
  Guard(lua, "string", "rep", GuardRepeat);
  Guard(lua, "table", "insert", GuardInsert);
  Guard(lua, "table", "remove", GuardLength);
  Guard(lua, "table", "sort", GuardSort);
  lua_newtable(lua);
  lua_pushcfunction(lua, RefuseGlobal);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, LUA_GLOBALSINDEX);
  return 0;
}

void* AllocateInImage(void* vector, void* block, size_t old_size, size_t new_size) {
  auto& image = *static_cast<std::vector<char>*>(vector);
  if (new_size == 0) return nullptr;
  const size_t size = (new_size | (alignof(std::max_align_t) - 1)) + 1;
  KVD_CHECK_OP(<=, image.size() + size, image.capacity());
  void* added = &*image.insert(image.end(), size, 0);
  return old_size > 0 ? std::memcpy(added, block, std::min(old_size, new_size)) : added;
}

}  // namespace

Sandbox::Sandbox(Duration (*cpu_time)(), Duration (*steady_time)())
    : cpu_time_(cpu_time), steady_time_(steady_time) {
  image_.reserve(size_t{128} << 10U);
  lua_ = lua_newstate(AllocateInImage, &image_);
  KVD_CHECK_OP(==, lua_cpcall(lua_, OpenLibraries, nullptr), 0);
  lua_setallocf(lua_, Allocate, this);
  lua_sethook(lua_, CheckTime, LUA_MASKCOUNT | LUA_MASKCALL, kInstructionsPerCheck);
  pristine_ = image_;
}

std::optional<std::string> Sandbox::Run(lua_CFunction body, void* argument) {
  check_at_ = steady_time_() + kMaxTime;
  began_ = cpu_time_();
  std::ranges::copy(pristine_, image_.begin());
  bytes_ = image_.size();
  std::optional<std::string> error;
  if (lua_cpcall(lua_, body, argument) != 0) {
    error =
        lua_type(lua_, -1) == LUA_TSTRING ? lua_tostring(lua_, -1) : "an error without a message";
  }
  lua_close(lua_);
  return error;
}

void* Sandbox::Allocate(void* sandbox, void* block, size_t old_size, size_t new_size) {
  size_t& bytes = static_cast<Sandbox*>(sandbox)->bytes_;
  if (new_size > old_size && new_size - old_size > kMaxBytes - bytes) return nullptr;
  bytes = bytes - old_size + new_size;
  const std::vector<char>& image = static_cast<Sandbox*>(sandbox)->image_;
  const bool is_in_image = block >= image.data() && block < image.data() + image.size();
  if (!is_in_image && new_size > 0) return std::realloc(block, new_size);
  if (!is_in_image) std::free(block);
  void* moved = new_size > 0 ? std::malloc(new_size) : nullptr;
  return moved != nullptr ? std::memcpy(moved, block, std::min(old_size, new_size)) : nullptr;
}

void Sandbox::CheckTime(lua_State* lua, lua_Debug* /*where*/) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  Sandbox& sandbox = *static_cast<Sandbox*>(self);
  const Duration now = sandbox.steady_time_();
  if (now > sandbox.check_at_) sandbox.check_at_ = now + kMaxTime - sandbox.time_used();
  if (now <= sandbox.check_at_) return;
  // From now on every instruction fails, also the one behind a pcall.
  lua_sethook(lua, CheckTime, LUA_MASKCOUNT | LUA_MASKCALL, 1);
  luaL_error(lua, "the script ran for more than %d ms", static_cast<int>(Milliseconds(kMaxTime)));
}

}  // namespace kvd::resp
