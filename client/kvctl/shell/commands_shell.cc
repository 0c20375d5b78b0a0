// shell: runs commands from a terminal or a script, all in this process and on one connection.

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <optional>
#include <utility>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/shell/commands.h"
#include "client/kvctl/shell/grouped_puts.h"
#include "client/kvctl/shell/line_reader.h"
#include "client/kvctl/shell/shell_syntax.h"
#include "client/kvctl/term/interrupt.h"
#include "common/compat.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// The global options of the shell's own command line, which apply to every command in it.
std::vector<std::string> OptionsFor(const CommandLine& line) {
  std::vector<std::string> words;
  for (const OptionSpec& option : GlobalOptions()) {
    const std::string* value = line.Value(option.name);
    if (value == nullptr) continue;
    words.push_back(option.value.empty() ? fmt::format("--{}", option.name)
                                         : fmt::format("--{}={}", option.name, *value));
  }
  return words;
}

std::vector<std::string> Joined(std::vector<std::string> words,
                                const std::vector<std::string>& more) {
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

// The result of `exit CODE` or `quit CODE`.
Result<> ExitAs(const formats::Words& words) {
  const auto code = config::ParseNumber(words.back());
  if (code.ok() && *code <= UINT8_MAX) return ExitWith(static_cast<ExitCode>(*code));
  return UsageFailure(
      fmt::format("{}: {} is not 0 to 255", words.front(), config::InQuotes(words.back())));
}

class Interpreter {
 public:
  Interpreter(Session& session, const CommandLine& line, const Launcher& launch, ShellState& state)
      : session_(session), options_(OptionsFor(line)), launch_(launch), state_(state) {}

  // Runs one command. Returns false if it ends the shell.
  bool Run(const formats::Words& words) {
    if (words.empty()) return true;
    if (words.front() == "exit" || words.front() == "quit") {
      if (words.size() > 1) first_error_ = code_ = session_.Report(ExitAs(words));
      return false;
    }
    // Setting GRPC_VERBOSITY would be too late if an earlier command has used gRPC.
    if (std::ranges::find(words, "--debug") != words.end()) {
      compat::EnableGrpcDebugLog();
    }
    set_code(launch_(state_, Joined(options_, words), nullptr));
    return true;
  }

  // Sends a group of puts as one command. REQUIRES: the group is not empty.
  void Run(GroupedPuts& group, bool keeps_going) {
    set_code(launch_(state_, Joined(options_, {"put", "key", "value"}),
                     [&](Session& session) { return group.Send(session, state_, keeps_going); }));
  }

  [[nodiscard]] const std::vector<std::string>& options() const { return options_; }

  // The exit code of the last command, and of the first that failed. `exit CODE` sets both.
  [[nodiscard]] ExitCode code() const { return code_; }
  [[nodiscard]] ExitCode first_error() const { return first_error_; }

  void set_code(ExitCode code) {
    code_ = code;
    if (first_error_ == ExitCode::kDone) first_error_ = code;
  }

 private:
  Session& session_;
  const std::vector<std::string> options_;
  const Launcher& launch_;
  ShellState& state_;
  ExitCode code_ = ExitCode::kDone;
  ExitCode first_error_ = ExitCode::kDone;
};

// With --keep-going, the puts after this many consecutive ones without options are sent in groups.
constexpr size_t kOrderedPuts = 100;

// Runs a script one command at a time, up to the first that fails. Puts are sent in groups only if
// an option allows it, because a group cannot stop at the put that fails. A syntax error ends the
// script even with --keep-going, because the following lines may be part of the faulty command. If
// it is interrupted, it prints the current line number.
class ScriptRunner {
 public:
  ScriptRunner(Session& session, Interpreter& interpreter, ShellState& state,
               const CommandLine& line)
      : session_(session),
        interpreter_(interpreter),
        state_(state),
        unordered_(line.Has("unordered")),
        keeps_going_(line.Has("keep-going")),
        script_([&session] { return session.console().ReadSomeOfLine(); }) {}

  ExitCode Run() {
    while (!state_.input_is_taken) {
      auto command = Read();
      if (!script_.status().ok()) return Stop(LocalFailure(script_.status()));
      if (command && command->flaw) return Stop(Unreadable(*command->flaw));
      if (!command) break;
      if (const Result<> text = CheckWordsAreUtf8(command->words); !text.ok()) {
        return Stop(Unreadable({{.line = command->line}, text.status().message}));
      }
      if (!RunCommand(*std::move(command))) break;
    }
    SendGroup();
    return interpreter_.first_error();
  }

 private:
  static Failure Unreadable(const formats::Flaw& flaw) {
    Failure failure = UsageFailure(flaw.ToString() + ". The rest of the script is not run");
    failure.metadata["script_line"] = std::to_string(flaw.place.line);
    return failure;
  }

  ExitCode Stop(const Failure& failure) {
    if (SendGroup()) {
      state_.script_line = 0;
      interpreter_.set_code(session_.Report(failure));
    }
    return interpreter_.first_error();
  }

  std::optional<formats::Command> Read() {
    const uint64_t next = group_.size() > 0 ? group_.first_line() : script_.place().line;
    const LastWords words(fmt::format("kvctl: interrupted after line {}\n", next - 1));
    return ReadShellCommand(script_, session_.settings().home);
  }

  // Runs a command, or adds it to the group of puts. Returns false if the script ends here.
  bool RunCommand(formats::Command command) {
    const bool may_join = (unordered_ || keeps_going_) && GroupedPuts::Takes(command.words);
    puts_in_a_row_ = may_join ? puts_in_a_row_ + 1 : 0;
    if (puts_in_a_row_ > (unordered_ ? 0 : kOrderedPuts)) {
      if (!group_.HasCapacityFor(command.words) && !SendGroup()) return false;
      group_.Add(std::move(command));
      // Send now if no input is ready: the program that feeds us may be waiting for the answers.
      return session_.console().has_more_in() || SendGroup();
    }
    if (!SendGroup()) return false;
    state_.script_line = command.line;
    const LastWords last(fmt::format("kvctl: interrupted in line {}\n", command.line));
    return interpreter_.Run(command.words) && GoesOn(/*was_group=*/false);
  }

  // Returns false if the script ends here.
  bool SendGroup() {
    if (group_.size() == 0) return true;
    const LastWords last(fmt::format(
        "kvctl: interrupted in lines {} to {}; each of these writes may or may not be applied\n",
        group_.first_line(), group_.last_line()));
    interpreter_.Run(group_, keeps_going_);
    return GoesOn(/*was_group=*/true);
  }

  // Decides after a command whether the next one runs, and says so if lines may be left out.
  bool GoesOn(bool was_group) {
    if (keeps_going_ || interpreter_.code() == ExitCode::kDone) return true;
    if (was_group || (!state_.input_is_taken && session_.console().has_more_in() &&
                      script_.Peek() != formats::Cursor::kEnd)) {
      session_.Note(fmt::format("the script has stopped after line {}; --keep-going would go on",
                                state_.script_line));
    }
    return false;
  }

  Session& session_;
  Interpreter& interpreter_;
  ShellState& state_;
  const bool unordered_;
  const bool keeps_going_;
  formats::Cursor script_;
  GroupedPuts group_;
  size_t puts_in_a_row_ = 0;
};

// Reads one command from the terminal and runs it. Returns false if the shell ends.
bool RunTypedCommand(Session& session, Interpreter& interpreter, LineReader& reader) {
  bool is_first = true;
  formats::Cursor typed([&] {
    return reader.Read(std::exchange(is_first, false) ? "kvctl> " : std::string(kNextLinePrompt));
  });
  const auto command = ReadShellCommand(typed, session.settings().home);
  if (!typed.status().ok()) return true;
  if (!command || !command->flaw) return command && interpreter.Run(command->words);
  const std::string rest = LineReader::DropPasted() ? ". The lines after it are not run" : "";
  interpreter.set_code(session.Report(UsageFailure(command->flaw->why + rest)));
  return true;
}

// Runs the interactive shell. Ctrl-C ends only the current command: kvctl re-executes and resumes.
ExitCode RunTyped(Session& session, Interpreter& interpreter, ShellState& state,
                  const CommandLine& line) {
  const bool resumes = line.resumes_shell;
  const Settings& settings = session.settings();
  LineReader reader({.history_file = settings.on_terminal ? settings.history_file : "",
                     .complete = [&](const std::vector<std::string>& words) {
                       return FindCompletion(session, words);
                     }});
  if (resumes) {
    session.console().WriteErr("\n");
    interpreter.set_code(static_cast<ExitCode>(128 + SIGINT));
  } else if (settings.on_terminal) {
    session.Note("Tab completes, help lists the commands, Ctrl-D ends");
  }
  const auto resume_in = [&](const std::string& id) {
    return Joined({std::string(kResumeShellWord) + id}, Joined(interpreter.options(), {"shell"}));
  };
  const std::vector<std::string>& endpoints = settings.client.endpoints;
  if (const auto id = Uuid::Parse(line.shell_cluster)) state.clusters.emplace(endpoints, *id);
  const RestartOnInterrupt on_interrupt(resume_in(line.shell_cluster), resumes);
  std::optional<RestartOnInterrupt> once_pinned;
  state.on_new_cluster = [&] {
    if (once_pinned || !state.clusters.contains(endpoints)) return;
    once_pinned.emplace(resume_in(state.clusters.at(endpoints).ToString()), false);
  };
  while (RunTypedCommand(session, interpreter, reader)) continue;
  state.on_new_cluster = nullptr;
  return interpreter.code();
}

Result<> Shell(Session& outer, const CommandLine& line) {
  // A second session reports the failures, because it can read the script's line number in `state`.
  ShellState state;
  Session session(outer.settings(), outer.console(), &state);
  if (line.Has("keep-going") && line.Has("stop-on-error")) {
    return UsageFailure("shell: give one of --keep-going and --stop-on-error");
  }
  Interpreter interpreter(session, line, outer.launcher(), state);
  return ExitWith(session.console().in_is_terminal()
                      ? RunTyped(session, interpreter, state, line)
                      : ScriptRunner(session, interpreter, state, line).Run());
}

constexpr std::string_view kShellHelpText =
    "Reads commands line by line, with tab completion on a terminal. Type them\n"
    "without the leading \"kvctl\". The connection options that you give to the shell\n"
    "apply to all its commands. Quotes, backslashes, comments and a leading tilde\n"
    "work as in sh. Operators such as ; and |, and variables such as $NAME, are\n"
    "refused and end a script.\n"
    "\n"
    "A script stops at the first command that fails, and exits with that command's\n"
    "code. With --keep-going, it runs the remaining lines, but still exits with that\n"
    "code. An interactive shell exits with the code of its last command.\n"
    "\n"
    "Each line of a script normally waits for the previous one. With --unordered,\n"
    "consecutive puts without options are sent in groups of up to 1000 and applied\n"
    "in any order, which is much faster. After an error, the script stops at the end\n"
    "of that group. The last put of a group, a second put of the same key, and all\n"
    "other commands still wait for the earlier puts. --keep-going also groups puts,\n"
    "after the first 100 in a row.\n"
    "\n"
    "The lines that you type, including values, are saved in\n"
    "$XDG_STATE_HOME/kvctl/history. Only you can read that file.";

}  // namespace

CommandSpec ShellCommand() {
  return {.name = "shell",
          .run = Shell,
          .text = "run commands interactively or from a script",
          .more = kShellHelpText,
          .examples = {"kvctl shell -e 10.0.0.1:7400", "echo status | kvctl shell",
                       "cat puts.txt | kvctl shell -q", "kvctl shell --keep-going < puts.txt"},
          .options = {{"keep-going", 0, "", "", "continue a script after a command fails"},
                      {"stop-on-error", 0, "", "", "stop a script at its first error (default)"},
                      {"unordered", 0, "", "", "send a script's puts in groups, in any order"}}};
}

}  // namespace kvd::kvctl
