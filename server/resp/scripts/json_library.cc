#include <array>
#include <climits>
#include <new>

#include "server/resp/scripts/json.h"
#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"

namespace kvd::resp {
namespace {

JsonSettings& JsonSettingsOf(lua_State* lua) {
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

template <void (*kConvert)(lua_State*, const JsonSettings&)>
int ConvertJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  kConvert(lua, JsonSettingsOf(lua));
  return 1;
}

// These two change a setting if the argument is given, and return the setting.
template <int JsonSettings::*kSetting, int kLeast, int kMost = INT_MAX, int kArgument = 1>
int JsonNumberSetting(lua_State* lua) {
  int& setting = JsonSettingsOf(lua).*kSetting;
  const lua_Integer value = luaL_optinteger(lua, kArgument, setting);
  if (value < kLeast || value > kMost) {
    luaL_argerror(lua, kArgument,
                  lua_pushfstring(lua, "expected integer between %d and %d", kLeast, kMost));
  }
  setting = static_cast<int>(value);
  lua_pushinteger(lua, setting);
  return 1;
}

template <int JsonSettings::*kSetting, bool kTakesNull = false>
int JsonSwitch(lua_State* lua) {
  constexpr std::array<const char*, 4> kNames = {"off", "on", kTakesNull ? "null" : nullptr};
  int& setting = JsonSettingsOf(lua).*kSetting;
  setting = lua_isboolean(lua, 1) ? lua_toboolean(lua, 1)
                                  : luaL_checkoption(lua, 1, kNames[setting], kNames.data());
  setting == JsonSettings::kAsNull ? PushText(lua, "null") : lua_pushboolean(lua, setting);
  return 1;
}

int JsonSparseSettings(lua_State* lua) {
  lua_settop(lua, 3);
  JsonSwitch<&JsonSettings::sparse_convert>(lua);
  JsonNumberSetting<&JsonSettings::sparse_ratio, 0, INT_MAX, 2>(lua);
  JsonNumberSetting<&JsonSettings::sparse_safe, 0, INT_MAX, 3>(lua);
  return 3;
}

int NewJsonLibrary(lua_State* lua) {
  lua_newtable(lua);
  new (lua_newuserdata(lua, sizeof(JsonSettings))) JsonSettings;
  SetClosures(lua,
              {{"decode", ConvertJson<DecodeJson>},
               {"decode_invalid_numbers", JsonSwitch<&JsonSettings::decode_invalid_numbers>},
               {"decode_max_depth", JsonNumberSetting<&JsonSettings::decode_max_depth, 1>},
               {"encode", ConvertJson<EncodeJson>},
               {"encode_invalid_numbers", JsonSwitch<&JsonSettings::encode_invalid_numbers, true>},
               {"encode_keep_buffer", JsonSwitch<&JsonSettings::encode_keep_buffer>},
               {"encode_max_depth", JsonNumberSetting<&JsonSettings::encode_max_depth, 1>},
               {"encode_number_precision",
                JsonNumberSetting<&JsonSettings::encode_number_precision, 1, 14>},
               {"encode_sparse_array", JsonSparseSettings},
               {"new", NewJsonLibrary}});
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  return 1;
}

}  // namespace

void OpenJsonLibrary(lua_State* lua) {
  NewJsonLibrary(lua);
  lua_setglobal(lua, "cjson");
}

}  // namespace kvd::resp
