#include "client/kvctl/commands_shell.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <optional>
#include <utility>
#include <variant>

#include "client/kvctl/commands_completion.h"
#include "client/kvctl/grouped_puts.h"
#include "client/kvctl/interrupt.h"
#include "client/kvctl/line_reader.h"
#include "common/compat.h"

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

// Lines of a script, without what Windows puts around them: a mark before the first one, and a
// carriage return after each.
class Script {
 public:
  explicit Script(Console& console) : console_(console) {}

  StatusOr<std::optional<std::string>> Read() {
    constexpr std::string_view kMark = "\xEF\xBB\xBF";
    auto line = console_.ReadLine();
    if (!line.ok() || !*line) return line;
    std::string& text = **line;
    if (std::exchange(is_first_, false) && text.starts_with(kMark)) text.erase(0, kMark.size());
    while (text.ends_with('\r')) text.pop_back();
    return line;
  }

 private:
  Console& console_;
  bool is_first_ = true;
};

class Interpreter {
 public:
  Interpreter(Session& session, const CommandLine& line, const ShellWorld& world)
      : session_(session), options_(OptionsFor(line)), world_(world) {}

  // The words of a command, of which there may be none; or why the line is none.
  using Words = std::variant<std::vector<std::string>, Failure>;

  static Words Split(const std::string& typed) {
    if (typed.find('\0') != std::string::npos) {
      return UsageFailure("a line has a NUL character; save the script as UTF-8");
    }
    auto words = SplitWords(typed);
    if (!words) return UsageFailure("a quote is open; close it, or write \\ before it");
    if (!words->empty() && words->front() == "kvctl") words->erase(words->begin());
    if (!words->empty() && words->front().starts_with('#')) words->clear();
    return *std::move(words);
  }

  // False: the line ends the shell.
  bool Run(const Words& split) {
    if (const auto* failure = std::get_if<Failure>(&split)) {
      code_ = session_.Fail(*failure);
      return true;
    }
    const auto& words = std::get<std::vector<std::string>>(split);
    if (words.empty()) return true;
    if (words.front() == "exit" || words.front() == "quit") return false;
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
                       [&](Session& session) { return group.Send(session); });
  }

  [[nodiscard]] const std::vector<std::string>& options() const { return options_; }
  [[nodiscard]] ExitCode code() const { return code_; }
  void set_code(ExitCode code) { code_ = code; }

 private:
  Session& session_;
  const std::vector<std::string> options_;
  const ShellWorld& world_;
  ExitCode code_ = ExitCode::kDone;  // Of the last command.
};

// So many puts without options may follow each other before a script counts as a bulk load.
constexpr size_t kOrderedPuts = 100;

// Runs a script line by line, and bulk loads in groups. An interrupted script says how far it came.
class ScriptRunner {
 public:
  ScriptRunner(Session& session, Interpreter& interpreter, const ShellState& state, bool unordered)
      : session_(session),
        interpreter_(interpreter),
        state_(state),
        unordered_(unordered),
        script_(session.console()) {}

  ExitCode Run() {
    while (!state_.input_is_taken) {
      const auto line = Read();
      if (!line.ok()) {
        SendGroup();
        return session_.Fail({.exit_code = ExitCode::kError,
                              .reason = "LOCAL_FILE",
                              .message = Message(line.status())});
      }
      if (!*line || !RunLine(**line)) break;
    }
    SendGroup();
    return interpreter_.code();
  }

 private:
  StatusOr<std::optional<std::string>> Read() {
    const LastWords words(fmt::format("kvctl: interrupted after line {}\n", lines_done_));
    return script_.Read();
  }

  bool RunLine(const std::string& line) {
    Interpreter::Words split = Interpreter::Split(line);
    auto* words = std::get_if<std::vector<std::string>>(&split);
    puts_in_a_row_ = words != nullptr && GroupedPuts::Takes(*words) ? puts_in_a_row_ + 1 : 0;
    if (puts_in_a_row_ > (unordered_ ? 0 : kOrderedPuts)) {
      if (!group_.HasRoomFor(*words)) SendGroup();
      group_.Add(std::move(*words));
      // Whoever writes the script may be waiting for the answer.
      if (!session_.console().has_more_in()) SendGroup();
      return true;
    }
    SendGroup();
    const LastWords last(fmt::format("kvctl: interrupted in line {}\n", ++lines_done_));
    return interpreter_.Run(split);
  }

  void SendGroup() {
    if (group_.size() == 0) return;
    const size_t first = std::exchange(lines_done_, lines_done_ + group_.size()) + 1;
    const LastWords last(fmt::format(
        "kvctl: interrupted in lines {} to {}; each of these writes may or may not be applied\n",
        first, lines_done_));
    interpreter_.Run(group_);
  }

  Session& session_;
  Interpreter& interpreter_;
  const ShellState& state_;
  const bool unordered_;
  Script script_;
  GroupedPuts group_;
  size_t puts_in_a_row_ = 0;
  size_t lines_done_ = 0;  // Without those of the group.
};

// Ctrl-C is for the command alone.
ExitCode RunTyped(Session& session, Interpreter& interpreter, bool goes_on) {
  const Settings& settings = session.settings();
  LineReader reader({.prompt = "kvctl> ",
                     .history_file = settings.on_terminal ? settings.history_file : "",
                     .complete = [&](const std::vector<std::string>& words) {
                       return FindCompletion(session, words);
                     }});
  if (goes_on) {
    session.console().WriteErr("\n");
    interpreter.set_code(static_cast<ExitCode>(128 + SIGINT));
  } else if (settings.on_terminal) {
    session.Note("commands as usual, without kvctl; Tab completes, help lists them, Ctrl-D ends");
  }
  const NewBeginning on_interrupt(
      Joined({std::string(kShellGoesOn)}, Joined(interpreter.options(), {"shell"})));
  while (const auto line = reader.Read()) {
    if (!interpreter.Run(Interpreter::Split(*line))) break;
  }
  return interpreter.code();
}

}  // namespace

ExitCode Shell(Session& session, const CommandLine& line, const ShellWorld& world) {
  Interpreter interpreter(session, line, world);
  if (session.console().in_is_terminal()) return RunTyped(session, interpreter, world.goes_on);
  return ScriptRunner(session, interpreter, world.state, line.Has("unordered")).Run();
}

}  // namespace kvd::kvctl
