// Any script of kvctl shell or kvctl batch. The first byte of the input chooses the rules.
//
// What must hold: every command takes some bytes; and its words, put in quotes, are read the same.
#include <cstddef>
#include <cstdint>
#include <string>

#include "client/formats/words.h"
#include "common/bytes.h"
#include "common/check.h"

namespace kvd::formats {
namespace {

std::string InSingleQuotes(const Words& words) {
  std::string line;
  for (const std::string& word : words) {
    line += " '";
    for (const char c : word) line += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
    line += "'";
  }
  return line + "\n";
}

void Try(uint8_t choice, const std::string& text) {
  const WordRules rules{
      .max_words = 64,
      .home = "/users/u",
      .operators = [choice](const Words&) { return static_cast<Operators>(choice % 3); },
      .classify_hash = [choice](const Words&) { return static_cast<Hash>(choice / 3 % 3); }};
  Cursor in(SourceOf(text));
  for (uint64_t before = 0; const auto command = ReadCommand(in, rules); before = in.offset()) {
    if (command->flaw && command->flaw->is_final) return;
    KVD_CHECK(in.offset() > before, Quoted(text));
    Cursor quoted(SourceOf(InSingleQuotes(command->words)));
    const auto again = ReadCommand(quoted, rules);
    KVD_CHECK(again && !again->flaw && again->words == command->words, Quoted(text));
  }
}

}  // namespace
}  // namespace kvd::formats

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  kvd::formats::Try(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
