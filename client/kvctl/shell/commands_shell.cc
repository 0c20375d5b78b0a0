#include "client/kvctl/shell/commands_shell.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <optional>
#include <utility>
#include <variant>

#include "client/kvctl/shell/commands_completion.h"
#include "client/kvctl/shell/grouped_puts.h"
#include "client/kvctl/shell/line_reader.h"
#include "client/kvctl/shell/shell_syntax.h"
#include "client/kvctl/term/interrupt.h"
#include "common/compat.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// What was said to the shell itself goes for every command in it.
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

class Interpreter {
 public:
  Interpreter(const CommandLine& line, const ShellWorld& world)
      : options_(OptionsFor(line)), world_(world) {}

  // False: the words end the shell.
  bool Run(const formats::Words& words) {
    if (words.empty()) return true;
    if (words.front() == "exit" || words.front() == "quit") {
      const auto code = config::ParseNumber(words.back());
      if (code.ok() && *code <= UINT8_MAX) code_ = static_cast<ExitCode>(*code);
      return false;
    }
    // gRPC looked at its environment when the first command used it.
    if (std::ranges::find(words, "--debug") != words.end()) {
      compat::EnableGrpcDebugLog();
    }
    code_ = world_.run(Joined(options_, words), nullptr);
    return true;
  }

  // REQUIRES: the group is not empty.
  void Run(GroupedPuts& group) {
    code_ = world_.run(Joined(options_, {"put", "key", "value"}),
                       [&](Session& session) { return group.Send(session, world_.state); });
  }

  [[nodiscard]] const std::vector<std::string>& options() const { return options_; }
  [[nodiscard]] ExitCode code() const { return code_; }
  void set_code(ExitCode code) { code_ = code; }

 private:
  const std::vector<std::string> options_;
  const ShellWorld& world_;
  ExitCode code_ = ExitCode::kDone;  // Of the last command.
};

// So many puts without options may follow each other before a script counts as a bulk load.
constexpr size_t kOrderedPuts = 100;

// Runs a script command by command, and bulk loads in groups. A line that cannot be read ends it,
// because the lines after it may belong to that one. An interrupted script says how far it came.
class ScriptRunner {
 public:
  ScriptRunner(Session& session, Interpreter& interpreter, ShellState& state,
               const CommandLine& line)
      : session_(session),
        interpreter_(interpreter),
        state_(state),
        unordered_(line.Has("unordered")),
        stops_on_error_(line.Has("stop-on-error")),
        script_([&session] { return session.console().ReadSomeOfLine(); }) {}

  ExitCode Run() {
    while (!state_.input_is_taken) {
      auto command = Read();
      if (!script_.status().ok()) return Stop(LocalFailure(script_.status()));
      if (command && command->flaw) return Stop(Unreadable(*command->flaw));
      if (!command || !RunCommand(*std::move(command))) break;
    }
    SendGroup();
    return interpreter_.code();
  }

 private:
  static Failure Unreadable(const formats::Flaw& flaw) {
    Failure failure = UsageFailure(flaw.ToString() + ". The rest of the script is not run");
    failure.metadata["script_line"] = std::to_string(flaw.place.line);
    return failure;
  }

  ExitCode Stop(const Failure& failure) {
    SendGroup();
    state_.script_line = 0;
    return session_.Fail(failure);
  }

  std::optional<formats::Command> Read() {
    const uint64_t next = group_.size() > 0 ? group_.first_line() : script_.place().line;
    const LastWords words(fmt::format("kvctl: interrupted after line {}\n", next - 1));
    return ReadShellCommand(script_, session_.settings().home);
  }

  // False: the script ends here.
  bool RunCommand(formats::Command command) {
    const bool may_join = !stops_on_error_ && GroupedPuts::Takes(command.words);
    puts_in_a_row_ = may_join ? puts_in_a_row_ + 1 : 0;
    if (puts_in_a_row_ > (unordered_ ? 0 : kOrderedPuts)) {
      if (!group_.HasRoomFor(command.words)) SendGroup();
      group_.Add(std::move(command));
      // Whoever writes the script may be waiting for the answer.
      if (!session_.console().has_more_in()) SendGroup();
      return true;
    }
    SendGroup();
    state_.script_line = command.line;
    const LastWords last(fmt::format("kvctl: interrupted in line {}\n", command.line));
    return interpreter_.Run(command.words) &&
           (!stops_on_error_ || interpreter_.code() == ExitCode::kDone);
  }

  void SendGroup() {
    if (group_.size() == 0) return;
    const LastWords last(fmt::format(
        "kvctl: interrupted in lines {} to {}; each of these writes may or may not be applied\n",
        group_.first_line(), group_.last_line()));
    interpreter_.Run(group_);
  }

  Session& session_;
  Interpreter& interpreter_;
  ShellState& state_;
  const bool unordered_;
  const bool stops_on_error_;
  formats::Cursor script_;
  GroupedPuts group_;
  size_t puts_in_a_row_ = 0;
};

// False: the shell ends.
bool RunTypedCommand(Session& session, Interpreter& interpreter, LineReader& reader) {
  bool is_first = true;
  formats::Cursor typed([&] {
    return reader.Read(std::exchange(is_first, false) ? "kvctl> " : std::string(kNextLinePrompt));
  });
  const auto command = ReadShellCommand(typed, session.settings().home);
  if (!typed.status().ok()) return true;
  if (!command || !command->flaw) return command && interpreter.Run(command->words);
  const std::string rest = LineReader::DropPasted() ? ". The lines after it are not run" : "";
  interpreter.set_code(session.Fail(UsageFailure(command->flaw->why + rest)));
  return true;
}

// Ctrl-C is for the command alone.
ExitCode RunTyped(Session& session, Interpreter& interpreter, bool goes_on) {
  const Settings& settings = session.settings();
  LineReader reader({.history_file = settings.on_terminal ? settings.history_file : "",
                     .complete = [&](const std::vector<std::string>& words) {
                       return FindCompletion(session, words);
                     }});
  if (goes_on) {
    session.console().WriteErr("\n");
    interpreter.set_code(static_cast<ExitCode>(128 + SIGINT));
  } else if (settings.on_terminal) {
    session.Note("Tab completes, help lists the commands, Ctrl-D ends");
  }
  const NewBeginning on_interrupt(
      Joined({std::string(kShellGoesOn)}, Joined(interpreter.options(), {"shell"})), goes_on);
  while (RunTypedCommand(session, interpreter, reader)) continue;
  return interpreter.code();
}

}  // namespace

ExitCode Shell(Session& session, const CommandLine& line, const ShellWorld& world) {
  if (line.Has("unordered") && line.Has("stop-on-error")) {
    return session.Fail(UsageFailure(
        "shell: --unordered sends puts before earlier ones are answered, so it cannot stop at an "
        "error; leave out one of the two options"));
  }
  Interpreter interpreter(line, world);
  if (session.console().in_is_terminal()) return RunTyped(session, interpreter, world.goes_on);
  return ScriptRunner(session, interpreter, world.state, line).Run();
}

}  // namespace kvd::kvctl
