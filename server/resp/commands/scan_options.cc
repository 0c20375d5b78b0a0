#include "server/resp/commands/scan_options.h"

#include <utility>

#include "server/resp/codec/words.h"
#include "server/resp/commands/errors.h"

namespace kvd::resp {

std::variant<ScanOptions, Reply> ScanOptions::Read(std::span<const std::string> words,
                                                   bool of_hash) {
  const auto cursor = ToInteger(words.front());
  if (!cursor || *cursor < 0) return Reply::Error("ERR invalid cursor");
  ScanOptions options{.cursor = static_cast<uint64_t>(*cursor), .match = {}};
  for (size_t at = 1; at < words.size(); ++at) {
    const std::string& word = words[at];
    if (of_hash && Is(word, "novalues")) {
      options.omits_values = true;
      continue;
    }
    if (++at == words.size()) return SyntaxError();
    if (Is(word, "match")) {
      options.pattern = words[at];
    } else if (!of_hash && Is(word, "type")) {
      options.type = words[at];
    } else if (!Is(word, "count")) {
      return SyntaxError();
    } else if (const auto count = ToInteger(words[at])) {
      options.count = *count;
    } else {
      return NotAnInteger();
    }
  }
  if (options.count < 1) return SyntaxError();
  auto match = Glob::Compile(options.pattern);
  if (!match) return PatternTooLong();
  options.match = *std::move(match);
  return options;
}

}  // namespace kvd::resp
