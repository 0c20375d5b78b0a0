#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <utility>
#include <variant>

#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/key_names.h"
#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/listing.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/reply_conversion.h"
#include "server/resp/scripts/script_cache.h"
#include "server/resp/scripts/script_run.h"

namespace kvd::resp {
namespace {

constexpr char kErrorMetatable[] = "error of redis.call";

constexpr char kArgumentsTooLarge[] = "ERR a script's command may have 64 MiB";
constexpr char kArgumentOfWrongType[] =
    "ERR Lua redis lib command arguments must be strings or integers";
constexpr char kArgumentsMissing[] =
    "ERR Please specify at least one argument for this redis lib call";

// Like the next three, it calls nothing of Lua that could raise an error.
std::variant<Words, Reply> WordsOfArguments(lua_State* lua) {
  Words words;
  size_t bytes = 0;
  for (int index = 1; index <= lua_gettop(lua); ++index) {
    if (lua_type(lua, index) == LUA_TNUMBER) {
      words.push_back(fmt::format("{:.17g}", lua_tonumber(lua, index)));
    } else if (lua_type(lua, index) == LUA_TSTRING) {
      bytes += lua_objlen(lua, index);
      if (bytes > Workspace::kMaxWork) return Reply::Error(kArgumentsTooLarge);
      words.emplace_back(TextAt(lua, index));
    } else {
      return Reply::Error(kArgumentOfWrongType);
    }
  }
  if (!words.empty()) return words;
  return Reply::Error(kArgumentsMissing);
}

std::variant<Call, Reply> CallOfArguments(lua_State* lua) {
  auto read = WordsOfArguments(lua);
  if (auto* error = std::get_if<Reply>(&read)) return std::move(*error);
  auto& words = std::get<Words>(read);
  const Command* command = FindCommandOfScript(words[0]);
  if (command == nullptr) {
    return Reply::Error(fmt::format("ERR Unknown Redis command called from script ({})",
                                    UnknownCommand(words[0]).text));
  }
  if (command->has(kNoScript)) {
    return Reply::Error("ERR This Redis command is not allowed from script: " + Cited(words[0]));
  }
  if (!FitsArity(words, command->arity)) {
    return Reply::Error("ERR Wrong number of args calling Redis command from script");
  }
  return Call::Make(*command, std::move(words), ScriptRun::Of(lua).workspace.database());
}

Reply RunArguments(lua_State* lua) {
  auto made = CallOfArguments(lua);
  if (auto* error = std::get_if<Reply>(&made)) return std::move(*error);
  const Call& call = std::get<Call>(made);
  const ScriptRun& run = ScriptRun::Of(lua);
  if (run.may_write || (call.flags & kWrites) == 0) return call.Run(run.workspace);
  return Reply::Error("ERR Write commands are not allowed from read-only scripts.");
}

// Whether the client has the rights for the keys of a command.
Reply JudgeArguments(lua_State* lua) {
  auto made = CallOfArguments(lua);
  if (auto* error = std::get_if<Reply>(&made)) return std::move(*error);
  const Call& call = std::get<Call>(made);
  Workspace& workspace = ScriptRun::Of(lua).workspace;
  const auto* caller = workspace.task().caller;
  const auto is_denied = [&](std::string_view key) {
    return workspace.around().rules->WhyNot(*caller, {"", RightsFor(call.flags), key}).has_value();
  };
  return Reply::Boolean(caller == nullptr || std::ranges::none_of(call.keys, is_denied));
}

int RaiseErrorReply(lua_State* lua, const Reply& error) {
  PushLine(lua, "err", error.text);
  luaL_getmetatable(lua, kErrorMetatable);
  lua_setmetatable(lua, -2);
  return lua_error(lua);
}

// Raises a string, as Redis does.
int RaiseArgumentError(lua_State* lua, std::string_view text) {
  PushText(lua, text);
  return lua_error(lua);
}

// The caught error of a command is a table, and in Redis a string. This is its tostring and `..`.
int JoinErrorTexts(lua_State* lua) {
  const int count = std::min(2, lua_gettop(lua));
  for (int index = 1; index <= count; ++index) {
    lua_istable(lua, index) ? lua_getfield(lua, index, "err") : lua_pushvalue(lua, index);
  }
  lua_concat(lua, count);
  return 1;
}

// redis.call raises an error that redis.pcall returns.
template <bool kRaises>
int CallCommand(lua_State* lua) {
  ScriptRun& run = ScriptRun::Of(lua);
  run.answered = RunArguments(lua);
  if (run.workspace.has_failed()) Sandbox::Of(lua).Stop(run.answered.text);
  Sandbox::Check(lua);
  lua_settop(lua, 0);  // The arguments may have filled the stack.
  if (kRaises && run.answered.is_error()) {
    return IsArgumentError(run.answered.text) ? RaiseArgumentError(lua, run.answered.text)
                                              : RaiseErrorReply(lua, run.answered);
  }
  PushReply(lua, run.answered, run.protocol);
  return 1;
}

int CheckRightsOfCommand(lua_State* lua) {
  const Reply& answered = ScriptRun::Of(lua).answered = JudgeArguments(lua);
  Sandbox::Check(lua);
  if (answered.is_error()) return RaiseErrorReply(lua, answered);
  lua_pushboolean(lua, static_cast<int>(answered.number));
  return 1;
}

int MakeErrorReply(lua_State* lua) {
  std::string_view text = TextAt(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  PushLine(lua, "err", text.empty() ? "ERR" : text);
  return 1;
}

int MakeStatusReply(lua_State* lua) {
  PushLine(lua, "ok", TextAt(lua, 1));
  return 1;
}

// As in Redis, a value that is neither a string nor a number counts as the empty string.
int Sha1Hex(lua_State* lua) {
  if (lua_gettop(lua) == 0) Raise(lua, "wrong number of arguments");
  std::string& sha1 = ScriptRun::Of(lua).answered.text;
  sha1 = Sha1Of(lua_isstring(lua, 1) != 0 ? TextAt(lua, 1) : "");
  PushText(lua, sha1);
  return 1;
}

int LogOfScript(lua_State* lua) {
  constexpr std::array kLevels = {LogLevel::kTrace, LogLevel::kDebug, LogLevel::kInfo,
                                  LogLevel::kWarn};
  constexpr size_t kMaxLogBytes = 1000;
  const int count = lua_gettop(lua);
  if (count < 2) Raise(lua, "redis.log() requires two arguments or more.");
  const lua_Integer level = luaL_checkinteger(lua, 1);
  if (level < 0 || level >= std::ssize(kLevels)) Raise(lua, "Invalid debug level.");
  TextBuilder line(lua);
  for (int index = 2; index <= count && line.text().size() < kMaxLogBytes; ++index) {
    if (lua_isstring(lua, index) == 0) continue;
    if (index > 2) line.Append(' ');
    line.Append(TextAt(lua, index).substr(0, kMaxLogBytes - line.text().size()));
  }
  ScriptRun::Of(lua).workspace.Log(kLevels[level], std::string(line.text()));
  return 0;
}

int SetProtocolOfScript(lua_State* lua) {
  const lua_Integer version = luaL_checkinteger(lua, 1);
  if (version != 2 && version != 3) Raise(lua, "RESP version must be 2 or 3.");
  ScriptRun::Of(lua).protocol = static_cast<Protocol>(version);
  return 0;
}

// Scripts ask for this so that their writes are replicated, not they themselves. That is always so.
int ReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

int IgnoreCall(lua_State* /*lua*/) {
  return 0;
}

// These two are srand48() and lrand48() of POSIX, so a seed gives the numbers that it gives in
// Redis.
int SeedRandomNumbers(lua_State* lua) {
  ScriptRun::Of(lua).random_state = WrapToInteger(luaL_checknumber(lua, 1)) << 16U | 0x330eU;
  return 0;
}

double DrawFraction(uint64_t& state) {
  state = (state * 0x5deece66d + 11) % (uint64_t{1} << 48U);
  return static_cast<double>((state >> 17U) % INT32_MAX) / INT32_MAX;
}

int DrawRandomNumber(lua_State* lua) {
  double number = DrawFraction(ScriptRun::Of(lua).random_state);
  const int count = lua_gettop(lua);
  if (count > 2) Raise(lua, "wrong number of arguments");
  if (count > 0) {
    const double low = count == 2 ? std::trunc(luaL_checknumber(lua, 1)) : 1;
    const double high = std::trunc(luaL_checknumber(lua, count));
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    number = low + std::floor(number * (high - low + 1));
  }
  lua_pushnumber(lua, number);
  return 1;
}

void SetRedisConstants(lua_State* lua) {
  for (const auto& [name, value] : {std::pair{"LOG_DEBUG", 0},
                                    {"LOG_VERBOSE", 1},
                                    {"LOG_NOTICE", 2},
                                    {"LOG_WARNING", 3},
                                    {"REPL_NONE", 0},
                                    {"REPL_AOF", 1},
                                    {"REPL_SLAVE", 2},
                                    {"REPL_REPLICA", 2},
                                    {"REPL_ALL", 3},
                                    {"REDIS_VERSION_NUM", 0x07'00'00}}) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  PushText(lua, "7.0.0");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace

bool IsArgumentError(std::string_view text) {
  return text == kArgumentsTooLarge || text == kArgumentOfWrongType || text == kArgumentsMissing;
}

void OpenRedisLibrary(lua_State* lua) {
  SetFunctions(lua, "math", {{"random", DrawRandomNumber}, {"randomseed", SeedRandomNumbers}});
  SetFunctions(lua, "redis",
               {{"acl_check_cmd", CheckRightsOfCommand},
                {"breakpoint", IgnoreCall},
                {"call", CallCommand<true>},
                {"debug", IgnoreCall},
                {"error_reply", MakeErrorReply},
                {"log", LogOfScript},
                {"pcall", CallCommand<false>},
                {"replicate_commands", ReplicateCommands},
                {"set_repl", IgnoreCall},
                {"setresp", SetProtocolOfScript},
                {"sha1hex", Sha1Hex},
                {"status_reply", MakeStatusReply}});
  lua_getglobal(lua, "redis");
  SetRedisConstants(lua);
  lua_setglobal(lua, "server");

  luaL_newmetatable(lua, kErrorMetatable);
  lua_pushnil(lua);
  SetClosures(lua, {{"__concat", JoinErrorTexts}, {"__tostring", JoinErrorTexts}});
  lua_pop(lua, 1);
}

}  // namespace kvd::resp
