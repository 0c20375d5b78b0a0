#include "client/kvctl/run.h"

#include <algorithm>
#include <array>
#include <functional>
#include <span>
#include <utility>
#include <variant>

#include "client/kvctl/bench/commands_bench.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/help.h"
#include "client/kvctl/cli/manual.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/cli/settings.h"
#include "client/kvctl/jobs/commands_change.h"
#include "client/kvctl/jobs/commands_jobs.h"
#include "client/kvctl/keys/commands_batch.h"
#include "client/kvctl/keys/commands_data.h"
#include "client/kvctl/keys/commands_read.h"
#include "client/kvctl/keys/commands_scan.h"
#include "client/kvctl/lock/commands_lock.h"
#include "client/kvctl/shell/commands_completion.h"
#include "client/kvctl/shell/commands_context.h"
#include "client/kvctl/shell/commands_shell.h"
#include "client/kvctl/shell/commands_tools.h"
#include "client/kvctl/status/commands_cluster.h"
#include "client/kvctl/status/commands_doctor.h"
#include "client/kvctl/status/commands_node.h"
#include "client/kvctl/status/commands_top.h"
#include "client/kvctl/transfer/commands_backup.h"
#include "client/kvctl/transfer/commands_export.h"
#include "client/kvctl/transfer/commands_import.h"
#include "client/kvctl/transfer/commands_restore.h"
#include "common/check.h"

namespace kvd::kvctl {
namespace {

using Command = ExitCode (*)(Session&, const CommandLine&);

constexpr std::array kRunners = std::to_array<std::pair<std::string_view, Command>>({
    {"put", Put},
    {"get", Get},
    {"del", Del},
    {"incr", Incr},
    {"exists", Exists},
    {"ttl", Ttl},
    {"batch", Batch},
    {"lock", RunLocked},
    {"keys", Scan},
    {"scan", Scan},
    {"count", CountKeys},
    {"export", Export},
    {"import", Import},
    {"backup", RunBackup},
    {"restore", Restore},
    {"status", ShowStatus},
    {"ring", ShowRing},
    {"nodes", ShowNodes},
    {"ping", Ping},
    {"wait", Wait},
    {"join", Join},
    {"leave", Leave},
    {"remove", Remove},
    {"replace", Replace},
    {"rebalance", Rebalance},
    {"jobs", Jobs},
    {"bench", Bench},
    {"version", ShowVersion},
    {"help", Help},
    {"completion", PrintCompletionScript},
    {"top", Top},
    {"doctor", Doctor},
    {"log-level", SetLogLevel},
    {"context", Context},
});

Command RunnerOf(const CommandSpec& command) {
  const auto* it =
      std::ranges::find(kRunners, command.name, &std::pair<std::string_view, Command>::first);
  KVD_CHECK(it != kRunners.end(), "every command of the grammar has a runner");
  return it->second;
}

std::variant<Settings, Failure> SettingsOf(const CommandLine& line, const Environment& environment,
                                           const Console& console) {
  return MakeSettings(line, {.environment = environment,
                             .in_is_terminal = console.in_is_terminal(),
                             .out_is_terminal = console.out_is_terminal(),
                             .err_is_terminal = console.err_is_terminal(),
                             .host = HostName(),
                             .input_file = FileOfStandardInput});
}

// The line is being typed, and may already say where the cluster is.
ExitCode CompleteLine(std::span<const std::string> words, const Environment& environment,
                      Console& console) {
  std::vector<std::string> so_far = {"--help"};  // Then nothing has to be complete.
  if (!words.empty()) so_far.insert(so_far.end(), words.begin(), words.end() - 1);
  const auto parsed = ParseCommandLine(so_far);
  const auto* line = std::get_if<CommandLine>(&parsed);
  auto settings = SettingsOf(line != nullptr ? *line : CommandLine{}, environment, console);
  if (std::holds_alternative<Failure>(settings)) return ExitCode::kUsage;
  Session session(std::get<Settings>(std::move(settings)), console);
  return PrintCompletion(session, words);
}

// Takes the place of the command that the words name.
using Work = std::function<ExitCode(Session&)>;

// `shell`: the shell that the words were typed in; null if there is none.
ExitCode RunIn(ShellState* shell, const std::vector<std::string>& words, const Work& work,
               const Environment& environment, Console& console);

ExitCode RunShell(const Settings& settings, const CommandLine& line, bool goes_on,
                  const Environment& environment, Console& console) {
  ShellState state;
  Session session(settings, console, &state);
  const auto run = [&](const std::vector<std::string>& words, const Work& work) {
    return RunIn(&state, words, work, environment, console);
  };
  return Shell(session, line, {.run = run, .state = state, .goes_on = goes_on});
}

ExitCode RunIn(ShellState* shell, const std::vector<std::string>& words, const Work& work,
               const Environment& environment, Console& console) {
  // These are for shells and for the build, which knows what it asks for.
  if (!words.empty() && words[0] == "__complete") {
    return CompleteLine(std::span(words).subspan(1), environment, console);
  }
  if (words.size() == 2 && words[0] == "__manual") {
    return console.WriteOut(Manual(words[1])).ok() ? ExitCode::kDone : ExitCode::kError;
  }
  const bool goes_on = !words.empty() && words[0] == kShellGoesOn;
  const auto fail_early = [&](const Failure& failure) {
    const bool as_json = AsksForJson(words) || environment("KVCTL_OUTPUT") == "json";
    ReportFailure(console, InScript(failure, shell != nullptr ? shell->script_line : 0),
                  {.as_json = as_json});
    return failure.exit_code;
  };
  auto parsed = ParseCommandLine(goes_on ? std::vector(words.begin() + 1, words.end()) : words);
  if (const auto* failure = std::get_if<Failure>(&parsed)) {
    // What follows in a script may be the value that the command was meant to read.
    if (shell != nullptr && std::ranges::find(words, "-") != words.end()) {
      shell->input_is_taken = true;
    }
    return fail_early(*failure);
  }
  auto& line = std::get<CommandLine>(parsed);
  if (const auto failure = ResolvePaths(line, environment("HOME").value_or(""))) {
    return fail_early(*failure);
  }

  const auto settings = SettingsOf(line, environment, console);
  if (const auto* failure = std::get_if<Failure>(&settings)) return fail_early(*failure);

  Session session(std::get<Settings>(settings), console, shell);
  if (work) return work(session);
  if (line.WantsHelp()) {
    return session.Print(line.command == nullptr ? GeneralHelp() : CommandHelp(*line.command));
  }
  if (line.Has("version")) return ShowVersion(session, line);
  if (line.command->name == "shell") {
    return RunShell(session.settings(), line, goes_on, environment, console);
  }
  return RunnerOf(*line.command)(session, line);
}

}  // namespace

ExitCode Run(const std::vector<std::string>& words, const Environment& environment,
             Console& console) {
  return RunIn(nullptr, words, /*work=*/{}, environment, console);
}

}  // namespace kvd::kvctl
