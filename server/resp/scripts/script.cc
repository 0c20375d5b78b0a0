#include "server/resp/scripts/script.h"

#include <fmt/format.h>

#include <array>
#include <string>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/random.h"
#include "server/resp/commands/command.h"
#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/reply_conversion.h"
#include "server/resp/scripts/script_cache.h"
#include "server/resp/scripts/script_run.h"
#include "server/resp/scripts/shebang.h"

namespace kvd::resp {
namespace {

void SetGlobalList(lua_State* lua, const char* name, std::span<const std::string> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int place = 0;
  for (const std::string& word : words) {
    Sandbox::Step(lua);
    PushText(lua, word);
    lua_rawseti(lua, -2, ++place);
  }
  lua_setglobal(lua, name);
}

// Runs where an error was raised, before the stack unwinds.
int NoteFailedLine(lua_State* lua) {
  int& line = ScriptRun::Of(lua).failed_line;
  lua_Debug frame;
  for (int level = 1; line <= 0 && level < 10 && lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "l", &frame);
    line = frame.currentline;
  }
  return 1;
}

std::string_view MessageOnTop(lua_State* lua) {
  return lua_isstring(lua, -1) != 0 ? TextAt(lua, -1).substr(0, 1000) : "unknown error";
}

Reply ReplyOfRaisedError(lua_State* lua, const ScriptRun& run) {
  const bool is_reply = lua_istable(lua, -1) && PushField(lua, "err", LUA_TSTRING);
  const std::string_view message = MessageOnTop(lua);
  const bool has_code = is_reply || IsArgumentError(message);
  return Reply::Error(fmt::format("{}{} script: {}, on @user_script:{}.", has_code ? "" : "ERR ",
                                  message, Sha1Of(run.source), run.failed_line));
}

int RunScript(lua_State* lua) {
  ScriptRun& run = ScriptRun::Of(lua);
  SetGlobalList(lua, "KEYS", run.keys);
  SetGlobalList(lua, "ARGV", run.arguments);
  lua_pushcfunction(lua, NoteFailedLine);
  if (!Sandbox::Of(lua).PushScript()) {
    run.result = Reply::Error(
        fmt::format("ERR Error compiling script (new function): {}", MessageOnTop(lua)));
  } else if (lua_pcall(lua, 0, 1, -2) != 0) {
    run.result = ReplyOfRaisedError(lua, run);
  } else {
    PopReply(lua, run.result);
  }
  return 0;
}

// RefuseScript() reports a malformed shebang.
ScriptWrites DeclaredWrites(std::string_view source) {
  const auto read = ReadShebang(source);
  const auto* writes = std::get_if<ScriptWrites>(&read);
  return writes != nullptr ? *writes : ScriptWrites::kUnknown;
}

Reply Evaluate(const Call& call, Workspace& workspace, bool may_write) {
  const Words& words = call.words;
  const auto rest = std::span(words).subspan(3);
  const auto keys = static_cast<size_t>(*ToInteger(words[2]));
  ScriptRun run{call.source(), rest.first(keys), rest.subspan(keys), may_write, workspace};
  run.random_state = Random(workspace.NextScriptSeed()).Next();
  const auto why = workspace.around().sandbox->Run(RunScript, &run, run.source);
  if (why) workspace.Fail(fmt::format("ERR {}; the script has written nothing", *why));
  return std::move(run.result);
}

Reply Eval(const Call& call, Workspace& workspace) {
  return Evaluate(call, workspace, DeclaredWrites(call.source()) != ScriptWrites::kNever);
}

Reply EvalReadOnly(const Call& call, Workspace& workspace) {
  if (DeclaredWrites(call.source()) == ScriptWrites::kPossibly) {
    return Reply::Error("ERR Can not execute a script with write flag using *_ro command.");
  }
  return Evaluate(call, workspace, /*may_write=*/false);
}

constexpr Flags kEvaluates = kReads | kScripting | kRunsScript | kNoScript;

Flags FlagsOfEval(const Words& words) {
  return DeclaredWrites(words[1]) == ScriptWrites::kNever ? kEvaluates : kEvaluates | kWrites;
}

constexpr std::array kScriptCommands = {
    Command{"eval", -3, kDeclaredKeys, kEvaluates | kWrites, Eval, FlagsOfEval},
    Command{"eval_ro", -3, kDeclaredKeys, kEvaluates, EvalReadOnly},
};

}  // namespace

std::optional<Reply> RefuseScripting(const config::RespSettings& settings, bool is_lua_fixed) {
  if (!settings.scripts)
    return Reply::Error("ERR scripts are turned off at this node (resp.scripts)");
  if (is_lua_fixed || settings.allow_unfixed_lua) return std::nullopt;
  return Reply::Error(
      "ERR scripts are turned off, because this node's Lua lacks the fix for CVE-2014-5461; "
      "install "
      "a fixed Lua 5.1, or set resp.allow_unfixed_lua if you trust all clients");
}

std::optional<Reply> RefuseScript(std::string_view source) {
  if (source.size() > kMaxScriptBytes) {
    return Reply::Error(fmt::format("ERR the script is {}, and the limit is {}",
                                    FormatBytesBeside(source.size(), kMaxScriptBytes),
                                    FormatBytes(kMaxScriptBytes)));
  }
  auto shebang = ReadShebang(source);
  if (auto* error = std::get_if<Reply>(&shebang)) return std::move(*error);
  return std::nullopt;
}

std::string Sha1OfScriptIn(const Call& call) {
  return call.script ? call.script->sha1 : Sha1Of(call.source());
}

void AttachScript(SharedScript script, Call& call) {
  if (DeclaredWrites(script->source) == ScriptWrites::kNever) call.flags &= ~kWrites;
  call.script = std::move(script);
}

std::span<const Command> ScriptCommands() {
  return kScriptCommands;
}

}  // namespace kvd::resp
