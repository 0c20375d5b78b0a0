// Reads the arguments of commands. A malformed one fails the running command, and a harmless value
// is returned for it. So a command reads its arguments in the order in which Redis checks them,
// and tests none of the results.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/codec/words.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

[[nodiscard]] int64_t ReadInteger(std::string_view word, Workspace& keys);

// An integer that can be negated.
[[nodiscard]] int64_t ReadSignedCount(std::string_view word, Workspace& keys);

// An integer of at least `least`. Anything else fails with `error`.
[[nodiscard]] size_t ReadCount(std::string_view word, Workspace& keys,
                               const char* error = "ERR value is out of range, must be positive",
                               int64_t least = 0);
[[nodiscard]] size_t ReadKeyCount(std::string_view word, Workspace& keys);

// Whether `word` is the keyword `yes`. If not, it must be `no`.
[[nodiscard]] bool ReadChoice(std::string_view word, std::string_view yes, std::string_view no,
                              Workspace& keys);

// The timeout of a blocking command.
[[nodiscard]] Duration ReadSeconds(std::string_view word, Workspace& keys);
[[nodiscard]] Duration ReadMilliseconds(std::string_view word, Workspace& keys);

// The options of a command, from left to right.
class OptionReader {
 public:
  OptionReader(const Words& words, size_t first) : rest_(std::span(words).subspan(first)) {}

  // Passes the next word, if that is `keyword` and at least so many `arguments` follow it.
  [[nodiscard]] bool Take(std::string_view keyword, size_t arguments = 0);

  // REQUIRES: has_more().
  [[nodiscard]] const std::string& Next();

  // Fails the command with a syntax error if words are left, and passes them.
  void Finish(Workspace& keys);

  [[nodiscard]] bool has_more() const { return !rest_.empty(); }
  [[nodiscard]] std::span<const std::string> rest() const { return rest_; }

 private:
  std::span<const std::string> rest_;
};

// A Command::keys_of for the keys behind their number, which is the word at `kCountAt`.
// `kHasDestination`: the first argument is a key too.
template <size_t kCountAt, bool kHasDestination = false>
std::vector<std::string_view> CountedKeys(const Words& words) {
  const auto rest = std::span(words).subspan(kCountAt + 1);
  const int64_t count = ToInteger(words[kCountAt]).value_or(0);
  std::vector<std::string_view> keys;
  if (kHasDestination) keys.emplace_back(words[1]);
  if (count < 0 || count > std::ssize(rest)) return keys;
  keys.insert(keys.end(), rest.begin(), rest.begin() + count);
  return keys;
}

}  // namespace kvd::resp
