// Operations on 32 bits. Results are signed.

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <functional>

#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

// The sum has the rounded number in its low bits. Beyond 2^51 it errs exactly as Redis does, so a
// hash that a script computes stays the same.
uint32_t BitsAt(lua_State* lua, int index) {
  return static_cast<uint32_t>(std::bit_cast<uint64_t>(luaL_checknumber(lua, index) + 0x1.8p52));
}

int32_t SignedBitsAt(lua_State* lua, int index) {
  return static_cast<int32_t>(BitsAt(lua, index));
}

int ShiftAt(lua_State* lua, int index) {
  return static_cast<int>(BitsAt(lua, index) % 32);
}

int PushBits(lua_State* lua, uint32_t bits) {
  lua_pushnumber(lua, static_cast<int32_t>(bits));
  return 1;
}

template <typename Operation>
int FoldBits(lua_State* lua) {
  uint32_t bits = BitsAt(lua, 1);
  for (int index = 2; index <= lua_gettop(lua); ++index) {
    Sandbox::Step(lua);  // An argument may be a long text.
    bits = Operation()(bits, BitsAt(lua, index));
  }
  return PushBits(lua, bits);
}

// A negative number of digits asks for upper case.
int BitsToHex(lua_State* lua) {
  const uint32_t bits = BitsAt(lua, 1);
  const int width = lua_isnone(lua, 2) ? 8 : std::clamp(SignedBitsAt(lua, 2), -8, 8);
  const char* digits = width < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  TextBuilder out(lua);
  for (int place = std::abs(width); place-- > 0;) out.Append(digits[(bits >> (4 * place)) % 16]);
  PushText(lua, out.text());
  return 1;
}

}  // namespace

void OpenBitLibrary(lua_State* lua) {
  SetFunctions(
      lua, "bit",
      {{"band", FoldBits<std::bit_and<>>},
       {"bor", FoldBits<std::bit_or<>>},
       {"bxor", FoldBits<std::bit_xor<>>},
       {"tohex", BitsToHex},
       {"tobit", [](lua_State* l) { return PushBits(l, BitsAt(l, 1)); }},
       {"bnot", [](lua_State* l) { return PushBits(l, ~BitsAt(l, 1)); }},
       {"bswap", [](lua_State* l) { return PushBits(l, __builtin_bswap32(BitsAt(l, 1))); }},
       {"lshift", [](lua_State* l) { return PushBits(l, BitsAt(l, 1) << ShiftAt(l, 2)); }},
       {"rshift", [](lua_State* l) { return PushBits(l, BitsAt(l, 1) >> ShiftAt(l, 2)); }},
       {"arshift", [](lua_State* l) { return PushBits(l, SignedBitsAt(l, 1) >> ShiftAt(l, 2)); }},
       {"rol", [](lua_State* l) { return PushBits(l, std::rotl(BitsAt(l, 1), ShiftAt(l, 2))); }},
       {"ror", [](lua_State* l) { return PushBits(l, std::rotr(BitsAt(l, 1), ShiftAt(l, 2))); }}});
}

}  // namespace kvd::resp
