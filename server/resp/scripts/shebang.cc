#include "server/resp/scripts/shebang.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace kvd::resp {
namespace {

// Removes the first word from `text`. Empty if there is none.
std::string_view TakeShebangWord(std::string_view& text, std::string_view separators = " \t\r") {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(separators)));
  const std::string_view word = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(word.size());
  return word;
}

bool IsShebangFlag(std::string_view word) {
  constexpr std::array<std::string_view, 5> kKnown = {"no-writes", "allow-oom", "allow-stale",
                                                      "no-cluster", "allow-cross-slot-keys"};
  return std::ranges::find(kKnown, word) != kKnown.end();
}

Reply ShebangError(std::string_view what, std::string_view word) {
  return Reply::Error(fmt::format("ERR {}: {}", what, word.substr(0, 100)));
}

}  // namespace

std::string_view ShebangOf(std::string_view source) {
  return source.starts_with("#!") ? source.substr(0, source.find('\n')) : "";
}

std::variant<ScriptWrites, Reply> ReadShebang(std::string_view source) {
  constexpr std::string_view kOption = "flags=";
  std::string_view line = ShebangOf(source);
  if (line.empty()) return ScriptWrites::kUnknown;
  if (line.size() == source.size()) return Reply::Error("ERR Invalid script shebang");
  const std::string_view engine = TakeShebangWord(line);
  if (engine != "#!lua") return ShebangError("Unexpected engine in script shebang", engine);
  ScriptWrites writes = ScriptWrites::kPossibly;
  for (std::string_view option; !(option = TakeShebangWord(line)).empty();) {
    if (!option.starts_with(kOption)) return ShebangError("Unknown lua shebang option", option);
    option.remove_prefix(kOption.size());
    for (std::string_view flag; !(flag = TakeShebangWord(option, ",")).empty();) {
      if (!IsShebangFlag(flag)) return ShebangError("Unexpected flag in script shebang", flag);
      if (flag == "no-writes") writes = ScriptWrites::kNever;
    }
  }
  return writes;
}

}  // namespace kvd::resp
