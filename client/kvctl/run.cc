#include "client/kvctl/run.h"

#include <algorithm>
#include <span>
#include <utility>

#include "client/kvctl/access/commands.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/bench/commands.h"
#include "client/kvctl/cert/commands.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/help.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/cli/settings.h"
#include "client/kvctl/events/commands.h"
#include "client/kvctl/jobs/commands.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/lock/commands.h"
#include "client/kvctl/replicate/commands.h"
#include "client/kvctl/rolling/commands.h"
#include "client/kvctl/shell/commands.h"
#include "client/kvctl/status/commands.h"
#include "client/kvctl/transfer/commands.h"
#include "client/kvctl/undo/commands.h"
#include "client/kvctl/watch/commands.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kStateGroup = "State of the cluster";
constexpr std::string_view kChangesGroup = "Changes of the cluster";

std::vector<CommandSpec> MakeCommands() {
  std::vector<CommandSpec> all;
  const auto add = [&](std::string_view group, std::vector<CommandSpec> commands) {
    for (CommandSpec& command : commands) all.emplace_back(std::move(command)).group = group;
  };
  add("Keys", KeyCommands());
  add("Keys", {BatchCommand(), TxnCommand(), LockCommand(), SessionCommand()});
  add("Many keys", ScanCommands());
  add("Many keys",
      {DuCommand(), WatchCommand(), EventsCommand(), ExportCommand(), ImportCommand()});
  add("Backups", {BackupCommand(), RestoreCommand(), UndoCommand(), ReplicateCommand(),
                  CompareCommand(), PromoteCommand()});
  add(kStateGroup, StatusCommands());
  add(kChangesGroup, ChangeCommands());
  add(kChangesGroup, {RollingCommand()});
  add(kChangesGroup, {JobsCommand(), MaintenanceCommand(), PreferCommand(), AccessCommand()});
  add("Tools", {BenchCommand(), ShellCommand(), ContextCommand(), CertCommand()});
  add("Tools", InfoCommands());
  return all;
}

Result<Settings> SettingsOf(const CommandLine& line, const Environment& environment,
                            const Console& console) {
  return MakeSettings(line, {.environment = environment,
                             .in_is_terminal = console.in_is_terminal(),
                             .out_is_terminal = console.out_is_terminal(),
                             .err_is_terminal = console.err_is_terminal(),
                             .host = HostName(),
                             .input_file = FileOfStandardInput});
}

// Prints completions for a partly typed line, using any options in it that locate the cluster.
ExitCode CompleteLine(std::span<const std::string> words, const Environment& environment,
                      Console& console) {
  std::vector<std::string> so_far = {"--help"};  // Makes the parser accept missing arguments.
  if (!words.empty()) so_far.insert(so_far.end(), words.begin(), words.end() - 1);
  const auto line = ParseCommandLine(so_far);
  auto settings = SettingsOf(line.ok() ? *line : CommandLine{}, environment, console);
  if (!settings.ok()) return ExitCode::kUsage;
  Session session(*std::move(settings), console);
  return session.Report(PrintCompletion(session, words));
}

// A command that ignored --db would use other keys than were meant.
Result<> CheckDatabase(const CommandLine& line) {
  const CommandSpec& command = *line.command;
  if (command.name == "access") return Ok();  // It checks the options of each verb itself.
  const bool takes_keys =
      std::ranges::count(command.options, kKeyEncoding.name, &OptionSpec::name) > 0;
  if (!line.Has("db") || takes_keys) return Ok();
  return UsageFailure(
      std::string(command.name) +
      ": --db goes with commands on keys, such as get, scan and export; leave it out");
}

Result<> Dispatch(Session& session, const CommandLine& line) {
  if (line.WantsHelp()) {
    if (line.command != nullptr) return session.Print(CommandHelp(*line.command));
    return session.Print(session.console().out_is_terminal() ? ShortHelp() : GeneralHelp());
  }
  if (line.Has("version")) return ShowVersion(session, line);
  KVD_RETURN_IF_ERROR(CheckDatabase(line));
  return line.command->run(session, line);
}

// Whoever looks at the cluster or changes it keeps the context up to date. A command on keys asks
// only now and then, so that it stays as fast as with --endpoints.
void RefreshMembersAfter(Session& session, const CommandLine& line, ExitCode code) {
  const bool was_answered = code == ExitCode::kDone || code == ExitCode::kNotFound ||
                            code == ExitCode::kNotWritten || code == ExitCode::kDegraded;
  if (!was_answered || line.command == nullptr) return;
  session.RefreshMembers(line.command->group == kStateGroup ||
                         line.command->group == kChangesGroup);
}

// Runs one command line. `shell` is the `kvctl shell` that read it, or null outside a shell.
ExitCode RunIn(ShellState* shell, const std::vector<std::string>& words, const Work& work,
               const Environment& environment, Console& console) {
  // Hidden commands, for completion scripts and for the build.
  if (!words.empty() && words[0] == "__complete") {
    return CompleteLine(std::span(words).subspan(1), environment, console);
  }
  if (words.size() == 2 && words[0] == "__manual") {
    return console.WriteOut(Manual(words[1])).ok() ? ExitCode::kDone : ExitCode::kError;
  }
  const bool resumes_shell = !words.empty() && words[0].starts_with(kResumeShellWord);
  const auto fail_early = [&](const Failure& failure) {
    const bool as_json = AsksForJson(words) || environment("KVCTL_OUTPUT") == "json";
    ReportFailure(console, InScript(failure, shell != nullptr ? shell->script_line : 0),
                  {.as_json = as_json});
    return failure.exit_code;
  };
  auto line = ParseCommandLine(resumes_shell ? std::vector(words.begin() + 1, words.end()) : words);
  if (!line.ok()) {
    // With "-", the rest of a script may be this command's value, so it must not run as commands.
    if (shell != nullptr && std::ranges::find(words, "-") != words.end()) {
      shell->input_is_taken = true;
    }
    return fail_early(line.status());
  }
  line->resumes_shell = resumes_shell;
  if (resumes_shell) line->shell_cluster = words[0].substr(kResumeShellWord.size());
  std::vector<std::string> path_warnings;
  const Result<> resolved = ResolvePaths(*line, environment("HOME").value_or(""), &path_warnings);
  if (!resolved.ok()) return fail_early(resolved.status());
  auto settings = SettingsOf(*line, environment, console);
  if (!settings.ok()) return fail_early(settings.status());

  const auto launch = [&](ShellState& state, const std::vector<std::string>& next,
                          const Work& instead) {
    return RunIn(&state, next, instead, environment, console);
  };
  Session session(*std::move(settings), console, shell, launch);
  for (const std::string& warning : path_warnings) session.Warn("PATH_IS_LOCAL", warning);
  const ExitCode code = session.Report(work ? work(session) : Dispatch(session, *line));
  // The cluster may have come up while the command ran. If this fails, the next command asks.
  if (code == ExitCode::kDone) (void)session.PinShell().ok();
  RefreshMembersAfter(session, *line, code);
  return code;
}

}  // namespace

std::span<const CommandSpec> Commands() {
  static const std::vector<CommandSpec> commands = MakeCommands();
  return commands;
}

ExitCode Run(const std::vector<std::string>& words, const Environment& environment,
             Console& console) {
  return RunIn(nullptr, words, /*work=*/{}, environment, console);
}

}  // namespace kvd::kvctl
