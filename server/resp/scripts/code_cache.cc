#include "server/resp/scripts/code_cache.h"

#include <algorithm>
#include <string_view>

#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"
#include "server/resp/scripts/shebang.h"

namespace kvd::resp {
namespace {

constexpr char kChunkName[] = "@user_script";

// Compiling can take quadratic time, so the source ends early when the script's time is over.
const char* ReadPieceOfSource(lua_State* lua, void* source, size_t* size) {
  constexpr size_t kPieceBytes = 256;
  auto& rest = *static_cast<std::string_view*>(source);
  const char* piece = rest.data();
  *size = Sandbox::Of(lua).MayGoOn() ? std::min(kPieceBytes, rest.size()) : 0;
  rest.remove_prefix(*size);
  return piece;
}

bool CompileSource(lua_State* lua, std::string_view source) {
  if (source.starts_with(LUA_SIGNATURE[0])) {
    PushText(lua, "the script is not text");
    return false;
  }
  source.remove_prefix(ShebangOf(source).size());
  PushText(lua, kChunkName);  // Lua's parser would let the collector free it: CVE-2025-49844.
  const int status = lua_load(lua, ReadPieceOfSource, &source, kChunkName);
  lua_remove(lua, -2);
  Sandbox::Check(lua);
  return status == 0;
}

int AppendBytecode(lua_State* /*lua*/, const void* bytes, size_t size, void* code) {
  static_cast<std::string*>(code)->append(static_cast<const char*>(bytes), size);
  return 0;
}

}  // namespace

const std::string* CodeCache::Find(const std::string& source) const {
  const auto found = by_source_.find(source);
  return found != by_source_.end() ? &found->second : nullptr;
}

bool CodeCache::Load(lua_State* lua, const std::string& source) {
  if (const std::string* code = Find(source)) {
    return luaL_loadbuffer(lua, code->data(), code->size(), kChunkName) == 0;
  }
  if (!CompileSource(lua, source)) return false;
  Keep(lua, source);
  return true;
}

void CodeCache::Keep(lua_State* lua, const std::string& source) {
  constexpr size_t kBytesPerEntry = 128;
  if (bytes_ > kMaxBytes || by_source_.size() == kMaxScripts) *this = {};
  std::string& code = by_source_[source];
  lua_dump(lua, AppendBytecode, &code);
  bytes_ += kBytesPerEntry + source.size() + code.capacity();
}

}  // namespace kvd::resp
