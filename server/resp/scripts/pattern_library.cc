#include <algorithm>
#include <cstring>
#include <string_view>

#include "absl/strings/ascii.h"
#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/pattern.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

// The third argument counts from 1, or from the end if it is negative.
size_t StartOfSearch(lua_State* lua, std::string_view text) {
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  const lua_Integer size = std::ssize(text);
  return std::clamp<lua_Integer>(start < 0 ? size + start : start - 1, 0, size);
}

int PushNoMatch(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int PushPlaces(lua_State* lua, size_t begin, size_t end) {
  lua_pushnumber(lua, static_cast<double>(begin + 1));
  lua_pushnumber(lua, static_cast<double>(end));
  return 2;
}

// Unlike string_view::find(), memmem() takes linear time.
int FindPlainText(lua_State* lua, std::string_view text, std::string_view part, size_t from) {
  const void* found = memmem(text.data() + from, text.size() - from, part.data(), part.size());
  if (found == nullptr) return PushNoMatch(lua);
  const size_t begin = static_cast<const char*>(found) - text.data();
  return PushPlaces(lua, begin, begin + part.size());
}

int StringFind(lua_State* lua) {
  const std::string_view text = TextAt(lua, 1);
  const std::string_view pattern = TextAt(lua, 2);
  const size_t from = StartOfSearch(lua, text);
  if (lua_toboolean(lua, 4) != 0 || std::strpbrk(pattern.data(), "$%(*+-.?[^") == nullptr) {
    return FindPlainText(lua, text, pattern, from);
  }
  PatternMatcher matcher(lua, text, pattern, /*may_anchor=*/true);
  if (!matcher.Find(from)) return PushNoMatch(lua);
  const int places = PushPlaces(lua, matcher.begin(), matcher.end());
  return places + (matcher.has_captures() ? matcher.PushCaptures() : 0);
}

int StringMatch(lua_State* lua) {
  const std::string_view text = TextAt(lua, 1);
  PatternMatcher matcher(lua, text, TextAt(lua, 2), /*may_anchor=*/true);
  return matcher.Find(StartOfSearch(lua, text)) ? matcher.PushCaptures() : PushNoMatch(lua);
}

int NextMatch(lua_State* lua) {
  constexpr int kText = lua_upvalueindex(1);
  constexpr int kPattern = lua_upvalueindex(2);
  constexpr int kFrom = lua_upvalueindex(3);
  PatternMatcher matcher(lua, TextAt(lua, kText), TextAt(lua, kPattern), /*may_anchor=*/false);
  if (!matcher.Find(lua_tointeger(lua, kFrom))) return 0;
  lua_pushnumber(lua, static_cast<double>(matcher.next()));
  lua_replace(lua, kFrom);
  return matcher.PushCaptures();
}

int StringMatchAll(lua_State* lua) {
  for (const int argument : {1, 2}) luaL_checkstring(lua, argument);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

constexpr int kReplacement = 3;  // The argument of gsub.

// Appends the replacement, with the match for %0 and the captures for %1 to %9.
void AppendExpansion(lua_State* lua, const PatternMatcher& matcher, TextBuilder& out) {
  std::string_view rest = TextAt(lua, kReplacement);
  for (size_t at = 0; (at = rest.find('%')) != rest.npos; Sandbox::Step(lua)) {
    out.Append(rest.substr(0, at));
    const char escaped = at + 1 < rest.size() ? rest[at + 1] : '\0';
    rest.remove_prefix(std::min(at + 2, rest.size()));
    if (escaped == '0') {
      out.Append(matcher.matched());
    } else if (absl::ascii_isdigit(escaped)) {
      matcher.PushCapture(escaped - '1');
      out.Append(TextAt(lua, -1));
      lua_pop(lua, 1);
    } else {
      out.Append(escaped);
    }
  }
  out.Append(rest);
}

void AppendReplacement(lua_State* lua, const PatternMatcher& matcher, TextBuilder& out) {
  if (lua_isstring(lua, kReplacement) != 0) return AppendExpansion(lua, matcher, out);
  if (lua_istable(lua, kReplacement)) {
    matcher.PushCapture(0);
    lua_gettable(lua, kReplacement);
  } else {
    lua_pushvalue(lua, kReplacement);
    lua_call(lua, matcher.PushCaptures(), 1);
  }
  const bool replaces = lua_toboolean(lua, -1) != 0;
  if (replaces && lua_isstring(lua, -1) == 0) {
    Raise(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  out.Append(replaces ? TextAt(lua, -1) : matcher.matched());
  lua_pop(lua, 1);
}

int StringSubstitute(lua_State* lua) {
  const std::string_view text = TextAt(lua, 1);
  PatternMatcher matcher(lua, text, TextAt(lua, 2), /*may_anchor=*/true);
  luaL_argcheck(lua,
                lua_isstring(lua, kReplacement) || lua_istable(lua, kReplacement) ||
                    lua_isfunction(lua, kReplacement),
                kReplacement, "string/function/table expected");
  lua_Integer most = luaL_optinteger(lua, 4, std::ssize(text) + 1);
  if (matcher.is_anchored()) most = std::min<lua_Integer>(most, 1);
  TextBuilder out(lua);
  lua_Integer count = 0;
  size_t copied = 0;
  for (size_t from = 0; count < most && matcher.Find(from); from = matcher.next(), ++count) {
    Sandbox::Step(lua);
    out.Append(text.substr(copied, matcher.begin() - copied));
    AppendReplacement(lua, matcher, out);
    copied = matcher.end();
  }
  out.Append(text.substr(copied));
  PushText(lua, out.text());
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void OpenPatternLibrary(lua_State* lua) {
  SetFunctions(lua, "string",
               {{"find", StringFind},
                {"match", StringMatch},
                {"gmatch", StringMatchAll},
                {"gfind", StringMatchAll},
                {"gsub", StringSubstitute}});
}

}  // namespace kvd::resp
