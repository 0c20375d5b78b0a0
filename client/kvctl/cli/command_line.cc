#include "client/kvctl/cli/command_line.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <span>

#include "absl/strings/ascii.h"
#include "config/suggest.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// A command or option name from another key-value store, and a hint at its equivalent in kvctl.
struct Word {
  std::string_view word;
  std::string_view hint;
};

constexpr std::string_view kRangesHint = "kvctl scan reads the keys of a prefix or a range";
constexpr std::string_view kExpiryHint = "put and incr take --ttl, and ttl takes --set";

constexpr auto kCommandsElsewhere = std::to_array<Word>({
    {"delete", "did you mean 'del'?"},
    {"erase", "did you mean 'del'?"},
    {"unset", "did you mean 'del'?"},
    {"mget", "did you mean 'get'?"},
    {"mset", "did you mean 'txn', or 'import'?"},
    {"read", "did you mean 'get'?"},
    {"fetch", "did you mean 'get'?"},
    {"cat", "did you mean 'get'?"},
    {"write", "did you mean 'put'?"},
    {"insert", "did you mean 'put'?"},
    {"update", "did you mean 'put'?"},
    {"store", "did you mean 'put'?"},
    {"setnx", "did you mean 'put KEY VALUE --if-absent'?"},
    {"cas", "did you mean 'put KEY VALUE --if-version N'?"},
    {"incrby", "did you mean 'incr KEY BY'?"},
    {"increment", "did you mean 'incr'?"},
    {"decr", "did you mean 'incr KEY -1'?"},
    {"decrby", "did you mean 'incr KEY -BY'?"},
    {"member", "did you mean 'nodes'?"},
    {"member add", "did you mean 'join'?"},
    {"member remove", "did you mean 'leave'? If the node is lost: 'remove'"},
    {"members", "did you mean 'nodes'?"},
    {"peers", "did you mean 'nodes'?"},
    {"hosts", "did you mean 'nodes'?"},
    {"servers", "did you mean 'nodes'?"},
    {"health", "did you mean 'status'?"},
    {"healthcheck", "did you mean 'status'?"},
    {"info", "did you mean 'status'?"},
    {"cluster", "did you mean 'status'?"},
    {"endpoint", "did you mean 'status'?"},
    {"check", "did you mean 'doctor'?"},
    {"stats", "did you mean 'top'?"},
    {"monitor", "did you mean 'top'?"},
    {"partitions", "did you mean 'ring'?"},
    {"shards", "did you mean 'ring'?"},
    {"slots", "did you mean 'ring'?"},
    {"topology", "did you mean 'ring'?"},
    {"cli", "did you mean 'shell'?"},
    {"repl", "did you mean 'shell'?"},
    {"benchmark", "did you mean 'bench'?"},
    {"list", "did you mean 'keys'?"},
    {"range", "did you mean 'scan'?"},
    {"dbsize", "did you mean 'count'?"},
    {"expire", "did you mean 'ttl KEY --set TTL'?"},
    {"touch", "did you mean 'ttl KEY --set TTL'?"},
    {"persist", "did you mean 'ttl KEY --clear'?"},
    {"setex", "did you mean 'put KEY VALUE --ttl TTL'?"},
    {"lease", "did you mean 'put KEY VALUE --ttl TTL', or 'session'?"},
    {"multi", "did you mean 'txn'?"},
    {"append", "did you mean 'events append LOG VALUE'?"},
    {"tail", "did you mean 'events read LOG --follow'?"},
    {"dump", "did you mean 'export'?"},
    {"load", "did you mean 'import'?"},
    {"subscribe", "did you mean 'watch'?"},
    {"mirror", "did you mean 'replicate'?"},
    {"make-mirror", "did you mean 'replicate'?"},
});

constexpr auto kOptionsElsewhere = std::to_array<Word>({
    {"--json", "did you mean '-o json'?"},
    {"-j", "did you mean '-o json'?"},
    {"--format", "did you mean '--output'?"},
    {"--write-out", "did you mean '--output'?"},
    {"-w", "did you mean '--output'?"},
    {"--table", "did you mean '-o table'?"},
    {"--raw", "did you mean '-o raw'?"},
    {"--hex", "did you mean '-o hex'?"},
    {"--host", "did you mean '--endpoints HOST:PORT'?"},
    {"--hostname", "did you mean '--endpoints HOST:PORT'?"},
    {"--server", "did you mean '--endpoints HOST:PORT'?"},
    {"--addr", "did you mean '--endpoints HOST:PORT'?"},
    {"--address", "did you mean '--endpoints HOST:PORT'?"},
    {"--port", "did you mean '--endpoints HOST:PORT'?"},
    {"-p", "did you mean '--endpoints HOST:PORT'?"},
    {"--ca", "did you mean '--cacert'?"},
    {"--cafile", "did you mean '--cacert'?"},
    {"--tls", "did you mean '--cacert'?"},
    {"--force", "did you mean '--yes'?"},
    {"--command-timeout", "did you mean '--timeout'?"},
    {"--dial-timeout", "did you mean '--timeout'?"},
    {"--print-value-only", "get prints the value alone"},
    {"--prefix", kRangesHint},
    {"--from-key", "did you mean 'scan --from KEY'?"},
    {"--keys-only", kRangesHint},
    {"--ttl", kExpiryHint},
    {"--lease", kExpiryHint},
    {"--ex", kExpiryHint},
});

std::string HintFor(std::string_view word, std::span<const Word> elsewhere) {
  const auto it = std::ranges::find(elsewhere, word, &Word::word);
  return it == elsewhere.end() ? "" : fmt::format("; {}", it->hint);
}

class Parser {
 public:
  explicit Parser(const std::vector<std::string>& words)
      : words_(words), global_(GlobalOptions()) {}

  Parser(const std::vector<std::string>& words, const CommandSpec& item) : words_(words), at_(1) {
    line_.command = &item;
  }

  Result<CommandLine> Run() {
    while (at_ < words_.size() && !failure_) {
      const std::string& word = words_[at_++];
      if (line_.arguments_before_dashes || word == "-" || !word.starts_with('-') ||
          IsNegativeNumber(word)) {
        OnArgument(word);
      } else if (word == "--") {
        line_.arguments_before_dashes = line_.arguments.size();
      } else if (word.starts_with("--")) {
        OnLong(word.substr(2));
      } else {
        OnShort(word.substr(1));
      }
    }
    SettleKeyOfWait();
    if (!failure_ && !line_.WantsHelp() && !line_.Has("version")) CheckArguments();
    if (failure_) return *std::move(failure_);
    return std::move(line_);
  }

 private:
  [[nodiscard]] bool IsNegativeNumber(const std::string& word) const {
    return line_.command != nullptr && line_.command->takes_numbers && !line_.arguments.empty() &&
           word.size() > 1 && std::isdigit(static_cast<unsigned char>(word[1])) != 0;
  }

  [[nodiscard]] const OptionSpec& PrivateKeyOption() const {
    return *std::ranges::find(global_, "key", &OptionSpec::name);
  }

  // `wait --ready`, `--can-stop` and `--job` watch no key, so their --key is the private key.
  void SettleKeyOfWait() {
    const auto watched = line_.options.find(kWatchedKey);
    if (watched == line_.options.end()) return;
    if (!line_.Has("ready") && !line_.Has("can-stop") && !line_.Has("job")) return;
    line_.options["key"] = std::move(watched->second);
    line_.options.erase(watched);
  }

  void OnArgument(const std::string& word) {
    last_option_ = {};
    if (line_.command != nullptr) {
      line_.arguments.push_back(word);
      return;
    }
    line_.command = FindCommand(word);
    if (line_.command == nullptr && !failure_) {
      failure_ = UnknownCommand(word, at_ < words_.size() ? words_[at_] : "");
    }
  }

  void OnLong(const std::string& text) {
    const size_t equals = text.find('=');
    const std::string name = text.substr(0, equals);
    const OptionSpec* option =
        Find([&](const OptionSpec& candidate) { return candidate.name == name; });
    if (option == nullptr) return FailUnknown("--" + name);
    if (name == "key" && last_option_ == "cert") option = &PrivateKeyOption();
    if (equals == std::string::npos) return Set(*option, std::nullopt);
    if (option->value.empty()) {
      return Fail(fmt::format("--{} takes no value", name));
    }
    Set(*option, text.substr(equals + 1));
  }

  void OnShort(const std::string& letters) {
    for (size_t i = 0; i < letters.size() && !failure_; ++i) {
      const OptionSpec* option =
          Find([&](const OptionSpec& candidate) { return candidate.letter == letters[i]; });
      if (option == nullptr) return FailUnknown(std::string("-") + letters[i]);
      if (!option->value.empty() && i + 1 < letters.size()) {
        return Set(*option, letters.substr(i + 1));
      }
      Set(*option, std::nullopt);
    }
  }

  void Set(const OptionSpec& option, std::optional<std::string> value) {
    if (!option.value.empty() && !value) {
      if (at_ == words_.size()) {
        return Fail(
            fmt::format("--{} needs a value: --{} {}", option.name, option.name, option.value));
      }
      value = words_[at_++];
    }
    if (option.once && line_.Has(option.name)) {
      return Fail(fmt::format("--{} is given twice; run the command once for each", option.name));
    }
    last_option_ = option.name;
    const bool is_watched_key = option.name == "key" && &option != &PrivateKeyOption();
    std::string& held = line_.options[std::string(is_watched_key ? kWatchedKey : option.name)];
    held = option.appends && !held.empty() ? held + "," + *value : value.value_or("");
  }

  template <typename Predicate>
  const OptionSpec* Find(Predicate matches) const {
    if (line_.command != nullptr) {
      const auto& own = line_.command->options;
      if (const auto it = std::ranges::find_if(own, matches); it != own.end()) return &*it;
    }
    const auto it = std::ranges::find_if(global_, matches);
    return it == global_.end() ? nullptr : &*it;
  }

  // A program to run must follow "--". Otherwise kvctl would take the program's options as its own.
  void CheckDashes() {
    if (line_.command == nullptr || !line_.command->runs_command) return;
    if (line_.arguments_before_dashes.value_or(line_.arguments.size()) <= 1) return;
    Fail(fmt::format("{0}: the command goes after --: kvctl {0} NAME -- COMMAND",
                     line_.command->name));
  }

  void FailUnknown(const std::string& text) {
    CheckDashes();
    std::vector<std::string> names;
    for (const OptionSpec& option : global_) names.push_back(fmt::format("--{}", option.name));
    if (line_.command != nullptr) {
      for (const OptionSpec& option : line_.command->options) {
        names.push_back(fmt::format("--{}", option.name));
      }
    }
    std::string hint = HintFor(text, kOptionsElsewhere);
    if (hint.empty()) hint = config::DidYouMean(text, names);
    if (hint.empty() && line_.command != nullptr && line_.command->max_arguments > 0) {
      hint = "; a key or value that begins with a dash goes after --";
    }
    Fail(fmt::format("unknown option {}{}", config::InQuotes(text), hint));
  }

  void CheckArguments() {
    if (line_.command == nullptr) return Fail("no command. See kvctl --help.");
    CheckDashes();
    const CommandSpec& command = *line_.command;
    const size_t count = line_.arguments.size();
    if (count >= command.min_arguments && count <= command.max_arguments) return;
    if (count == 0 && line_.Has(command.instead_of_arguments)) return;
    const bool few = count < command.min_arguments;
    Fail(fmt::format("{}: {}: {}{}{}{}", command.name,
                     few ? "an argument is missing" : "too many arguments",
                     global_.empty() ? "" : "kvctl ", command.name,
                     command.usage.empty() ? "" : " ", command.usage));
  }

  void Fail(std::string message) {
    if (!failure_) failure_ = UsageFailure(std::move(message));
  }

  const std::vector<std::string>& words_;
  const std::span<const OptionSpec> global_{};  // The global options; none for a batch item.
  size_t at_ = 0;
  std::string_view last_option_;  // The option before the current word; empty after an argument.
  CommandLine line_;
  std::optional<Failure> failure_;
};

}  // namespace

const std::string* CommandLine::Value(std::string_view option) const {
  const auto it = options.find(option);
  return it == options.end() ? nullptr : &it->second;
}

Failure UnknownCommand(const std::string& word, const std::string& next) {
  std::vector<std::string> names;
  for (const CommandSpec& command : Commands()) names.emplace_back(command.name);
  const std::string lower = absl::AsciiStrToLower(word);
  std::string hint = HintFor(lower + " " + next, kCommandsElsewhere);
  if (hint.empty()) hint = HintFor(lower, kCommandsElsewhere);
  if (const CommandSpec* command = FindCommand(lower); command != nullptr) {
    hint = fmt::format("; did you mean '{}'?", command->name);
  }
  if (hint.empty()) hint = config::DidYouMean(lower, names);
  return UsageFailure(fmt::format("unknown command {}{}{} See kvctl --help.",
                                  config::InQuotes(word), hint, hint.ends_with('?') ? "" : "."));
}

Result<CommandLine> ParseCommandLine(const std::vector<std::string>& words) {
  return Parser(words).Run();
}

Result<CommandLine> ParseItemLine(const std::vector<std::string>& words, const CommandSpec& item) {
  return Parser(words, item).Run();
}

bool AsksForJson(const std::vector<std::string>& words) {
  for (size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    if (words[i] == "-ojson" || words[i] == "--output=json") return true;
    const bool names = words[i] == "-o" || words[i] == "--output";
    if (names && i + 1 < words.size() && words[i + 1] == "json") return true;
  }
  return false;
}

}  // namespace kvd::kvctl
