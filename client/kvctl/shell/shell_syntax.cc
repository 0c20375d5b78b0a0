#include "client/kvctl/shell/shell_syntax.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/command_line.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMaxShellWords = 250'000;

formats::Words::const_iterator AfterProgram(const formats::Words& words) {
  return words.begin() + (!words.empty() && words.front() == "kvctl" ? 1 : 0);
}

formats::Operators OperatorsAfter(const formats::Words& words) {
  const auto name = AfterProgram(words);
  const bool is_put = name != words.end() && (*name == "put" || *name == "set");
  return is_put ? formats::Operators::kInsideWords : formats::Operators::kRefused;
}

formats::Hash ClassifyHashAfter(const formats::Words& words) {
  // A limit in words. It bounds the cost, because the line is parsed again for each #.
  constexpr size_t kMostParsed = 64;
  if (words.size() > kMostParsed) return formats::Hash::kAmbiguous;
  const auto line = ParseCommandLine({AfterProgram(words), words.end()});
  if (!line.ok()) return formats::Hash::kWord;
  const CommandSpec* command = line->command;
  if (command == nullptr) return formats::Hash::kComment;
  if (LacksValue(*line)) return formats::Hash::kWord;
  if (command->name == "put") return formats::Hash::kComment;
  if (line->arguments.size() >= command->max_arguments) return formats::Hash::kComment;
  const bool lacks_key =
      line->arguments.empty() && command->choices == "KEY" && !line->Has("prefix");
  return lacks_key ? formats::Hash::kWord : formats::Hash::kAmbiguous;
}

// Returns why the shell refuses the command, or nullopt if it does not. `hash_at` is the index of
// the first word that begins with an unquoted #, or 0 if there is none.
std::optional<std::string> WhyRefused(const formats::Words& words, size_t hash_at) {
  // These begin compound commands in sh. If they were not refused, their bodies would always run.
  constexpr auto kCompounds =
      std::to_array<std::string_view>({"if", "for", "while", "until", "case", "function", "{"});
  const std::string& name = words.front();
  if (std::ranges::find(kCompounds, name) != kCompounds.end()) {
    return name + " is not supported here; call kvctl from a script of sh";
  }
  if (name == "set" && (words.size() == 2 || words.size() == 3) && words[1].starts_with('-') &&
      words[1].size() > 1 && words[1].find_first_not_of("euxo", 1) == std::string::npos) {
    return "options of sh cannot be set here; remove the line, a script stops at an error anyway";
  }
  const bool may_be_comment = hash_at > 0 && hash_at + 1 < words.size() &&
                              !words[hash_at - 1].starts_with("--if") &&
                              !words[hash_at + 1].starts_with('-');
  if ((name == "del" || name == "rm") && may_be_comment) {
    return "# may begin a key or a comment here; quote the key, or write a space after #";
  }
  return std::nullopt;
}

}  // namespace

std::optional<formats::Command> ReadShellCommand(formats::Cursor& in, const std::string& home) {
  size_t hash_at = 0;
  const auto classify_hash = [&](const formats::Words& before) {
    if (hash_at == 0) hash_at = static_cast<size_t>(before.end() - AfterProgram(before));
    return ClassifyHashAfter(before);
  };
  auto command = formats::ReadCommand(in, {.max_words = kMaxShellWords,
                                           .home = home,
                                           .operators = OperatorsAfter,
                                           .classify_hash = classify_hash});
  if (!command) return command;
  formats::Words& words = command->words;
  words.erase(words.begin(), AfterProgram(words));
  if (words.empty() || (command->flaw && command->flaw->is_final)) return command;
  if (auto why = WhyRefused(words, hash_at))
    command->flaw = {{.line = command->line}, *std::move(why)};
  return command;
}

}  // namespace kvd::kvctl
