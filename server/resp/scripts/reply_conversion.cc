#include "server/resp/scripts/reply_conversion.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <span>
#include <utility>

#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/script_run.h"

namespace kvd::resp {
namespace {

// Replaces the top of the stack by the table {field = top}.
void WrapInTable(lua_State* lua, const char* field) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, field);
}

void PushItems(lua_State* lua, std::span<const Reply> items, Protocol protocol) {
  lua_createtable(lua, static_cast<int>(items.size()), 0);
  int place = 0;
  for (const Reply& item : items) {
    PushReply(lua, item, protocol);
    lua_rawseti(lua, -2, ++place);
  }
}

void PushItemsInPairs(lua_State* lua, std::span<const Reply> items, Protocol protocol) {
  lua_newtable(lua);
  for (int place = 1; !items.empty(); items = items.subspan(2), ++place) {
    PushItems(lua, items.first(2), protocol);
    lua_rawseti(lua, -2, place);
  }
}

void PushMapOrSet(lua_State* lua, const Reply& reply) {
  const bool is_set = reply.kind == Reply::Kind::kSet;
  lua_newtable(lua);
  for (auto item = reply.items.begin(); item != reply.items.end();) {
    PushReply(lua, *item++, Protocol::kResp3);
    is_set ? lua_pushboolean(lua, 1) : PushReply(lua, *item++, Protocol::kResp3);
    lua_rawset(lua, -3);
  }
  WrapInTable(lua, is_set ? "set" : "map");
}

void ReadMapOrSet(lua_State* lua, Reply::Kind kind, Reply& out, int depth) {
  out.kind = kind;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    PopReply(lua, out.items.emplace_back(), depth);
    kind == Reply::Kind::kSet ? lua_pop(lua, 1) : PopReply(lua, out.items.emplace_back(), depth);
  }
}

// Reads {verbatim_string = {format = 'txt', string = '...'}}.
bool ReadVerbatim(lua_State* lua, Reply& out) {
  if (!PushField(lua, "verbatim_string", LUA_TTABLE)) return false;
  if (!PushField(lua, "format", LUA_TSTRING)) return false;
  lua_pushvalue(lua, -2);
  if (!PushField(lua, "string", LUA_TSTRING)) return false;
  out.kind = Reply::Kind::kVerbatim;
  out.text.assign(TextAt(lua, -3).substr(0, 3)).resize(3, ' ');
  out.text.append(":").append(TextAt(lua, -1));
  return true;
}

// Like the two above, it may leave further values on the stack.
void ReadTable(lua_State* lua, Reply& out, int depth) {
  using Kind = Reply::Kind;
  const int table = lua_gettop(lua);
  for (const auto& [field, kind] :
       {std::pair{"err", Kind::kError}, {"ok", Kind::kStatus}, {"big_number", Kind::kBigNumber}}) {
    if (!PushField(lua, field, LUA_TSTRING)) continue;
    out.kind = kind;
    out.text = TextAt(lua, -1);
    std::ranges::replace_if(
        out.text, [](char c) { return c == '\r' || c == '\n'; }, ' ');
    return;
  }
  if (PushField(lua, "double", LUA_TNUMBER)) {
    out = Reply::Double(lua_tonumber(lua, -1));
    return;
  }
  if (PushField(lua, "map", LUA_TTABLE)) return ReadMapOrSet(lua, Kind::kMap, out, depth);
  if (PushField(lua, "set", LUA_TTABLE)) return ReadMapOrSet(lua, Kind::kSet, out, depth);
  if (ReadVerbatim(lua, out)) return;
  out.kind = Kind::kArray;
  for (int place = 1; lua_rawgeti(lua, table, place), !lua_isnil(lua, -1); ++place) {
    PopReply(lua, out.items.emplace_back(), depth);
  }
}

Reply ReplyOfBoolean(bool is_true, Protocol protocol) {
  if (protocol == Protocol::kResp3) return Reply::Boolean(is_true);
  return is_true ? Reply::Integer(1) : Reply::Null();
}

}  // namespace

void PushLine(lua_State* lua, const char* field, std::string_view text) {
  PushText(lua, text);
  WrapInTable(lua, field);
}

void PushReply(lua_State* lua, const Reply& reply, Protocol protocol) {
  using Kind = Reply::Kind;
  Sandbox::Step(lua);
  luaL_checkstack(lua, LUA_MINSTACK, "reply");
  const bool is_resp3 = protocol == Protocol::kResp3;
  switch (reply.kind) {
    case Kind::kNull:
    case Kind::kNullArray:
      return is_resp3 ? lua_pushnil(lua) : lua_pushboolean(lua, 0);
    case Kind::kStatus:
      return PushLine(lua, "ok", reply.text);
    case Kind::kError:
      return PushLine(lua, "err", reply.text);
    case Kind::kInteger:
      return lua_pushnumber(lua, static_cast<double>(reply.number));
    case Kind::kDouble:
      if (!is_resp3) return PushText(lua, reply.text);
      lua_pushnumber(lua, std::strtod(reply.text.c_str(), nullptr));
      return WrapInTable(lua, "double");
    case Kind::kArray:
      return PushItems(lua, reply.items, protocol);
    case Kind::kPairs:
      return (is_resp3 ? PushItemsInPairs : PushItems)(lua, reply.items, protocol);
    case Kind::kMap:
    case Kind::kSet:
      return is_resp3 ? PushMapOrSet(lua, reply) : PushItems(lua, reply.items, protocol);
    case Kind::kNestedMap:
      return is_resp3 ? PushMapOrSet(lua, reply) : PushItemsInPairs(lua, reply.items, protocol);
    default:  // A string. No command of a script answers with one of the remaining kinds.
      return PushText(lua, reply.text);
  }
}

bool PushField(lua_State* lua, const char* field, int type) {
  lua_pushstring(lua, field);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

void PopReply(lua_State* lua, Reply& out, int depth) {
  constexpr int kMaxResultDepth = 128;
  ScriptRun& run = ScriptRun::Of(lua);
  if (depth > kMaxResultDepth) run.workspace.Fail("ERR reached lua stack limit");
  if (run.workspace.has_failed()) Raise(lua, "the result is too large");
  Sandbox::Step(lua);
  luaL_checkstack(lua, LUA_MINSTACK, "result");
  const int top = lua_gettop(lua);
  const int type = lua_type(lua, top);
  if (type == LUA_TNUMBER) {
    const double number = lua_tonumber(lua, top);
    if (!(std::fabs(number) < 0x1p63)) Raise(lua, "the result does not fit an integer");
    out = Reply::Integer(number);
  } else if (type == LUA_TBOOLEAN) {
    out = ReplyOfBoolean(lua_toboolean(lua, top) != 0, run.protocol);
  } else if (type == LUA_TSTRING) {
    out = Reply::Bulk(std::string(TextAt(lua, top)));
  } else if (type == LUA_TTABLE) {
    ReadTable(lua, out, depth + 1);
  }
  lua_settop(lua, top - 1);
  run.workspace.Spend(4 * sizeof(Reply));
  run.workspace.SpendOnCopy(out.text.size());
}

}  // namespace kvd::resp
