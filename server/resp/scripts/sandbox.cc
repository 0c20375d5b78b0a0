#include "server/resp/scripts/sandbox.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"

namespace kvd::resp {
namespace {

constexpr int kInstructionsPerStep = 20;
constexpr size_t kMaxImageBytes = size_t{512} << 10U;
constexpr int kLoadedScript = 1;  // Its index in Lua's registry.

void StepEvery(lua_State* lua, int instructions) {
  const lua_Hook step = [](lua_State* of, lua_Debug* /*where*/) { Sandbox::Step(of); };
  lua_sethook(lua, step, LUA_MASKCOUNT | LUA_MASKCALL, instructions);
}

int RefuseGlobal(lua_State* lua) {
  Raise(lua, "Script attempted to access nonexistent global variable '%s'",
        luaL_optstring(lua, 2, "?"));
}

// Most scripts end before their memory has grown tenfold, and then never collect garbage.
void DelayFirstCollection(lua_State* lua) {
  const int usual_percent = lua_gc(lua, LUA_GCSETPAUSE, 1000);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  lua_gc(lua, LUA_GCSETPAUSE, usual_percent);
}

int OpenLibraries(lua_State* lua) {
  for (const auto open : {OpenStandardLibrary, OpenPatternLibrary, OpenBitLibrary, OpenJsonLibrary,
                          OpenMessagePackLibrary, OpenStructLibrary, OpenRedisLibrary}) {
    open(lua);
  }
  lua_newtable(lua);
  lua_pushcfunction(lua, RefuseGlobal);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, LUA_GLOBALSINDEX);
  DelayFirstCollection(lua);
  return 0;
}

void* AllocateInImage(void* vector, void* block, size_t old_size, size_t new_size) {
  auto& image = *static_cast<std::vector<char>*>(vector);
  if (new_size == 0) return nullptr;
  const size_t size = (new_size | (alignof(std::max_align_t) - 1)) + 1;
  if (image.size() + size > image.capacity()) return nullptr;
  void* added = &*image.insert(image.end(), size, 0);
  return old_size > 0 ? std::memcpy(added, block, std::min(old_size, new_size)) : added;
}

// Before it calls a function with `...`, a fixed Lua reserves stack for the registers and the
// parameters, and an unfixed one only for the registers. This call finds room for the registers
// alone, so only a fixed Lua allocates. It omits no argument, so neither writes beyond the stack.
bool ReservesStackForParameters() {
  constexpr int kParameters = 100;
  std::string source = "return function(";
  for (int i = 0; i < kParameters; ++i) source += "p, ";
  source += "...) return ... end";
  lua_State* lua = luaL_newstate();
  lua_gc(lua, LUA_GCSTOP, 0);
  KVD_CHECK_OP(==, luaL_loadstring(lua, source.c_str()), 0);
  lua_call(lua, 0, 1);
  lua_checkstack(lua, 2 * kParameters + 10);
  lua_settop(lua, 1 + kParameters);
  const int kib_before = lua_gc(lua, LUA_GCCOUNT, 0);
  lua_call(lua, kParameters, 0);
  const bool has_grown = lua_gc(lua, LUA_GCCOUNT, 0) > kib_before;
  lua_close(lua);
  return has_grown;
}

std::string RanLongerThan(Duration time) {
  return fmt::format("the script ran for more than {} ms (resp.script_time)", Milliseconds(time));
}

}  // namespace

bool IsLuaFixed() {
  static const bool kIsFixed = ReservesStackForParameters();
  return kIsFixed;
}

Sandbox::Sandbox(Duration (*cpu_time)(), Duration (*steady_time)())
    : cpu_time_(cpu_time), steady_time_(steady_time) {
  image_.reserve(kMaxImageBytes);
  lua_ = lua_newstate(AllocateInImage, &image_);
  KVD_CHECK_OP(==, lua_cpcall(lua_, OpenLibraries, nullptr), 0);
  lua_setallocf(lua_, Allocate, this);
  StepEvery(lua_, kInstructionsPerStep);
  pristine_ = image_;
}

void Sandbox::Allow(Duration time) {
  allowed_ = time;
  used_ = {};
  is_out_of_time_ = false;
}

void Sandbox::Shorten(Duration time) {
  if (allowed_ <= time) return;
  allowed_ = std::min(allowed_, TimeUsedNow() + time);
  check_at_ = Duration::min();
}

Duration Sandbox::TimeUsedNow() const {
  return began_ ? used_ + cpu_time_() - *began_ : used_;
}

void Sandbox::RestoreImage() {
  constexpr size_t kShortBytes = 2048;
  constexpr size_t kCapacity = size_t{8} << 20U;
  const auto restore = [this](const auto& image) { image_.assign(image.begin(), image.end()); };
  if (source_->size() <= kShortBytes) return restore(pristine_);
  if (const auto* loaded = loaded_images_.Find(*source_)) return restore(*loaded);
  restore(pristine_);
  if (code_.Find(*source_) == nullptr) return;
  if (!LoadIntoImage()) restore(pristine_);
  loaded_images_.Put(*source_, image_, image_.size(), kCapacity);
}

// Fails if the script does not fit. The hook is off meanwhile, because Of() needs Allocate().
bool Sandbox::LoadIntoImage() {
  const lua_CFunction load = [](lua_State* lua) {
    Sandbox& self = *static_cast<Sandbox*>(lua_touserdata(lua, 1));
    if (!self.code_.Load(lua, *self.source_)) return lua_error(lua);
    lua_rawseti(lua, LUA_REGISTRYINDEX, kLoadedScript);
    return 0;
  };
  lua_sethook(lua_, nullptr, 0, 0);
  lua_setallocf(lua_, AllocateInImage, &image_);
  const bool fits = lua_cpcall(lua_, load, this) == 0;
  lua_setallocf(lua_, Allocate, this);
  StepEvery(lua_, kInstructionsPerStep);
  return fits;
}

bool Sandbox::PushScript() {
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, kLoadedScript);
  if (lua_isfunction(lua_, -1)) return true;
  lua_pop(lua_, 1);
  return code_.Load(lua_, *source_);
}

std::optional<std::string> Sandbox::Run(lua_CFunction body, void* context,
                                        const std::string& source) {
  if (is_out_of_time_) return RanLongerThan(allowed_);  // A MULTI may have thousands more.
  check_at_ = steady_time_() + allowed_ - used_;
  began_ = cpu_time_();
  context_ = context;
  source_ = &source;
  RestoreImage();
  bytes_ = image_.size();
  if (MayGoOn() && lua_cpcall(lua_, body, nullptr) != 0) {
    Stop(lua_type(lua_, -1) == LUA_TSTRING ? lua_tostring(lua_, -1) : "an error without a message");
  }
  lua_close(lua_);
  used_ = TimeUsedNow();
  began_.reset();
  return std::exchange(stop_reason_, std::nullopt);
}

Sandbox& Sandbox::Of(lua_State* lua) {
  void* sandbox = nullptr;
  lua_getallocf(lua, &sandbox);
  return *static_cast<Sandbox*>(sandbox);
}

void Sandbox::Stop(std::string reason) {
  if (!stop_reason_) stop_reason_ = std::move(reason);
  StepEvery(lua_, 1);
}

bool Sandbox::MayGoOn() {
  if (stop_reason_) return false;
  unchecked_bytes_ = 0;
  const Duration now = steady_time_();
  if (now > check_at_) check_at_ = now + allowed_ - TimeUsedNow();
  if (now <= check_at_) return true;
  is_out_of_time_ = true;
  Stop(RanLongerThan(allowed_));
  return false;
}

void Sandbox::Check(lua_State* lua) {
  if (!Of(lua).MayGoOn()) Raise(lua, "the script was stopped");
}

void Sandbox::Step(lua_State* lua) {
  constexpr size_t kBytesPerCheck = size_t{2} << 20U;
  Sandbox& sandbox = Of(lua);
  sandbox.unchecked_bytes_ += sandbox.bytes_;
  if (sandbox.unchecked_bytes_ >= kBytesPerCheck || sandbox.stop_reason_) Check(lua);
}

// A function of Lua's library that builds a long text can be stopped only here.
bool Sandbox::MayGrowBy(size_t bytes) {
  if (bytes <= kMaxBytes - bytes_) return bytes < LUAL_BUFFERSIZE || MayGoOn();
  Stop(fmt::format("the script needs more than {} of memory", FormatBytes(kMaxBytes)));
  return false;
}

void* Sandbox::Allocate(void* sandbox, void* block, size_t old_size, size_t new_size) {
  Sandbox& self = *static_cast<Sandbox*>(sandbox);
  if (new_size > old_size && !self.MayGrowBy(new_size - old_size)) return nullptr;
  self.bytes_ = self.bytes_ - old_size + new_size;
  const std::vector<char>& image = self.image_;
  const bool is_in_image = block >= image.data() && block < image.data() + image.size();
  if (!is_in_image && new_size > 0) return std::realloc(block, new_size);
  if (!is_in_image) std::free(block);
  void* moved = new_size > 0 ? std::malloc(new_size) : nullptr;
  return moved != nullptr ? std::memcpy(moved, block, std::min(old_size, new_size)) : nullptr;
}

}  // namespace kvd::resp
