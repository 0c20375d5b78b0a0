#include "server/resp/scripts/script.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <lua.hpp>
#include <string>
#include <utility>

#include "common/bytes.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/scripts/sandbox.h"
#include "server/resp/scripts/script_cache.h"

namespace kvd::resp {
namespace {

// One run. It holds all objects that the functions below need; sandbox.h says why.
struct ScriptRun {
  std::string_view source;
  std::span<const std::string> keys;
  std::span<const std::string> arguments;
  bool may_write = false;
  Workspace& workspace;
  Words asked = {};
  Reply answered = {};
  Reply result = {};
};

ScriptRun& RunOf(lua_State* lua) {
  return *static_cast<ScriptRun*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

std::string_view TextAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return {text, size};
}

void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

// Pushes the table {field = text}.
int PushLine(lua_State* lua, const char* field, std::string_view text) {
  lua_newtable(lua);
  PushText(lua, text);
  lua_setfield(lua, -2, field);
  return 1;
}

void PushReply(lua_State* lua, const Reply& reply) {
  using Kind = Reply::Kind;
  if (reply.kind == Kind::kNull || reply.kind == Kind::kNullArray) return lua_pushboolean(lua, 0);
  if (reply.kind == Kind::kInteger) return lua_pushnumber(lua, static_cast<double>(reply.number));
  if (reply.kind == Kind::kBulk) return PushText(lua, reply.text);
  if (reply.kind == Kind::kStatus || reply.is_error()) {
    PushLine(lua, reply.is_error() ? "err" : "ok", reply.text);
    return;
  }
  lua_newtable(lua);
  int place = 0;
  for (const Reply& item : reply.items) {
    PushReply(lua, item);
    lua_rawseti(lua, -2, ++place);
  }
}

// If the table on top of the stack has a text in `field`, makes `out` a line of that kind.
bool ReadLine(lua_State* lua, const char* field, Reply::Kind kind, Reply& out) {
  lua_pushstring(lua, field);
  lua_rawget(lua, -2);
  const bool has_line = lua_type(lua, -1) == LUA_TSTRING;
  if (has_line) out.kind = kind;
  if (has_line) out.text = TextAt(lua, -1);
  lua_pop(lua, 1);
  return has_line;
}

// Makes `out` of the value on top of the stack. A table may contain itself, or one text many times.
void ReadReply(lua_State* lua, Workspace& workspace, int depth, Reply& out) {
  constexpr int kMaxDepth = 32;
  if (depth > kMaxDepth) luaL_error(lua, "the result is nested too deeply");
  luaL_checkstack(lua, 2, "result");
  const int type = lua_type(lua, -1);
  if (type == LUA_TNUMBER || (type == LUA_TBOOLEAN && lua_toboolean(lua, -1) != 0)) {
    const double number = type == LUA_TNUMBER ? lua_tonumber(lua, -1) : 1;
    if (!(std::fabs(number) < 0x1p63)) luaL_error(lua, "the result does not fit an integer");
    out.kind = Reply::Kind::kInteger;
    out.number = static_cast<int64_t>(number);
  } else if (type == LUA_TSTRING) {
    out.kind = Reply::Kind::kBulk;
    out.text = TextAt(lua, -1);
  } else if (type == LUA_TTABLE && !ReadLine(lua, "err", Reply::Kind::kError, out) &&
             !ReadLine(lua, "ok", Reply::Kind::kStatus, out)) {
    out.kind = Reply::Kind::kArray;
    for (int place = 1; lua_rawgeti(lua, -1, place), !lua_isnil(lua, -1); ++place) {
      ReadReply(lua, workspace, depth + 1, out.items.emplace_back());
      lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
  }
  workspace.Spend(4 * sizeof(Reply) + out.text.size());
  if (workspace.has_failed()) luaL_error(lua, "the result is too large");
}

Reply RunAsked(ScriptRun& run) {
  const Command* command = FindCommand(run.asked.front());
  if (command == nullptr || command->has(kNoScript)) {
    Reply error = UnknownCommand(run.asked.front());
    error.text += "; a script may only call commands on single keys";
    return error;
  }
  auto made = Call::Make(*command, std::move(run.asked));
  if (auto* error = std::get_if<Reply>(&made)) return std::move(*error);
  const Call& call = std::get<Call>(made);
  if (command->has(kWrites) && !run.may_write) {
    return Reply::Error("ERR Write commands are not allowed from read-only scripts");
  }
  for (const std::string_view key : call.keys) {
    if (std::ranges::find(run.keys, key) != run.keys.end()) continue;
    return Reply::Error(fmt::format("ERR the script uses the key {}; pass it in KEYS", Cited(key)));
  }
  return call.Run(run.workspace);
}

// redis.call raises an error that redis.pcall returns.
template <bool kRaises>
int CallCommand(lua_State* lua) {
  ScriptRun& run = RunOf(lua);
  run.asked.clear();
  size_t bytes = 0;
  for (int index = 1; index <= std::max(1, lua_gettop(lua)); ++index) {
    if (lua_type(lua, index) == LUA_TNUMBER) {
      run.asked.push_back(fmt::format("{:.17g}", lua_tonumber(lua, index)));
    } else if (lua_type(lua, index) == LUA_TSTRING) {
      run.asked.emplace_back(TextAt(lua, index));
    } else {
      luaL_error(lua, "Lua redis lib command arguments must be strings or integers");
    }
    bytes += run.asked.back().size();
    if (bytes > Sandbox::kMaxBytes) luaL_error(lua, "the command is too large");
  }
  run.answered = RunAsked(run);
  PushReply(lua, run.answered);
  return kRaises && run.answered.is_error() ? lua_error(lua) : 1;
}

template <bool kIsError>
int MakeLine(lua_State* lua) {
  luaL_checkstring(lua, 1);
  return PushLine(lua, kIsError ? "err" : "ok", TextAt(lua, 1));
}

int Sha1Hex(lua_State* lua) {
  luaL_checkstring(lua, 1);
  std::string& sha1 = RunOf(lua).answered.text;
  sha1 = Sha1Of(TextAt(lua, 1));
  PushText(lua, sha1);
  return 1;
}

// Scripts ask for this so that their writes are replicated, not they themselves. That is always so.
int ReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

void SetList(lua_State* lua, const char* name, std::span<const std::string> words) {
  lua_newtable(lua);
  int place = 0;
  for (const std::string& word : words) {
    PushText(lua, word);
    lua_rawseti(lua, -2, ++place);
  }
  lua_setglobal(lua, name);
}

void SetGlobals(lua_State* lua, ScriptRun& run) {
  SetList(lua, "KEYS", run.keys);
  SetList(lua, "ARGV", run.arguments);
  lua_newtable(lua);
  for (const auto [name, function] : {luaL_Reg{"call", CallCommand<true>},
                                      {"pcall", CallCommand<false>},
                                      {"error_reply", MakeLine<true>},
                                      {"status_reply", MakeLine<false>},
                                      {"sha1hex", Sha1Hex},
                                      {"replicate_commands", ReplicateCommands}}) {
    lua_pushlightuserdata(lua, &run);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
  }
  lua_pushvalue(lua, -1);
  lua_setglobal(lua, "redis");
  lua_setglobal(lua, "server");
}

int RunScript(lua_State* lua) {
  ScriptRun& run = *static_cast<ScriptRun*>(lua_touserdata(lua, 1));
  SetGlobals(lua, run);
  // Lua does not verify compiled code, which can therefore write anywhere in memory.
  if (run.source.starts_with(LUA_SIGNATURE[0])) luaL_error(lua, "the script is not text");
  if (luaL_loadbuffer(lua, run.source.data(), run.source.size(), "@user_script") != 0) {
    lua_error(lua);
  }
  if (lua_pcall(lua, 0, 1, 0) == 0) {
    ReadReply(lua, run.workspace, 0, run.result);
  } else if (!lua_istable(lua, -1) || !ReadLine(lua, "err", Reply::Kind::kError, run.result)) {
    lua_error(lua);
  }
  return 0;
}

template <bool kMayWrite>
Reply Eval(const Words& words, Workspace& workspace) {
  const auto rest = std::span(words).subspan(3);
  const auto keys = static_cast<size_t>(*ToInteger(words[2]));
  ScriptRun run{words[1], rest.first(keys), rest.subspan(keys), kMayWrite, workspace};
  Sandbox& sandbox = *workspace.around().sandbox;
  const auto error = sandbox.Run(RunScript, &run);
  workspace.Spend(sandbox.time_used().count());  // A nanosecond of CPU time counts as a byte.
  if (!error) return std::move(run.result);
  return Reply::Error(fmt::format("ERR {:.1000}; the script has written nothing", *error));
}

constexpr Flags kEvaluates = kScripting | kRunsScript | kNoScript;

constexpr std::array kScriptCommands = {
    Command{"eval", -3, kDeclaredKeys, kRewrites | kEvaluates, Eval<true>},
    Command{"eval_ro", -3, kDeclaredKeys, kReads | kEvaluates, Eval<false>},
};

}  // namespace

std::optional<Reply> RefuseScript(std::string_view source) {
  if (source.size() <= kMaxScriptBytes) return std::nullopt;
  return Reply::Error(fmt::format("ERR the script is {}, and the limit is {}",
                                  FormatBytesBeside(source.size(), kMaxScriptBytes),
                                  FormatBytes(kMaxScriptBytes)));
}

std::span<const Command> ScriptCommands() {
  return kScriptCommands;
}

}  // namespace kvd::resp
