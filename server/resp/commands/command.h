// The commands on keys. Each is a function of its words and a Workspace, and says beforehand which
// keys it uses and what it has to know of them. So the same function serves a lone command, a
// pipeline, MULTI and a script.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

// What has to be read of a command's keys before it runs. A head is all but the value.
enum class Need : uint8_t { kNothing, kHeads, kValues };

// Which words are keys: every `step`th from `first` to `last`, where -1 is the last word.
struct KeyPlaces {
  int first = 0;  // 0: there are none.
  int last = 0;
  int step = 1;
  bool are_counted = false;  // The word before `first` says how many there are.
};
inline constexpr KeyPlaces kNoKey = {};
inline constexpr KeyPlaces kOneKey = {1, 1};
inline constexpr KeyPlaces kTwoKeys = {1, 2};
inline constexpr KeyPlaces kAllKeys = {1, -1};

struct Use {
  Need need = Need::kNothing;
  bool writes = false;
};
inline constexpr Use kReadsHeads = {Need::kHeads, false};
inline constexpr Use kReads = {Need::kValues, false};
inline constexpr Use kOverwrites = {Need::kNothing, true};
inline constexpr Use kWritesByHeads = {Need::kHeads, true};
inline constexpr Use kRewrites = {Need::kValues, true};

struct Command {
  std::string_view name;  // In lower case.
  int arity = 0;          // The number of words, with the name. Negative: at least so many.
  KeyPlaces keys;
  Use use;
  Reply (*run)(const Words&, Workspace&) = nullptr;
  Use (*use_of)(const Words&) = nullptr;  // If set, it replaces `use`.
};

// A command with words that fit its arity.
struct Call {
  // An error if the number of words or keys is wrong.
  [[nodiscard]] static std::variant<Call, Reply> Make(const Command& command, Words words);

  [[nodiscard]] Reply Run(Workspace& workspace) const;

  Call(Call&&) = default;
  Call& operator=(Call&&) = default;
  ~Call() = default;

  const Command* command;
  Words words;
  std::vector<std::string_view> keys;  // They point into `words`.
  Use use;

 private:
  Call(const Command& of, Words with);
};

[[nodiscard]] std::span<const Command> AllCommands();

// nullptr if `name` is no command on keys.
[[nodiscard]] const Command* FindCommand(std::string_view name);

// What INCR or one of its kin adds; nullopt for any other call.
[[nodiscard]] std::optional<int64_t> StepOf(const Call& call);

// Whether the command treats each key by itself and answers with a count, as DEL does.
[[nodiscard]] bool CountsKeys(const Command& command);

// Whether SELECT takes this word.
[[nodiscard]] bool IsDatabaseZero(std::string_view word);

// The parts of AllCommands().
[[nodiscard]] std::span<const Command> StringCommands();
[[nodiscard]] std::span<const Command> NumberCommands();
[[nodiscard]] std::span<const Command> BitCommands();
[[nodiscard]] std::span<const Command> KeyCommands();
[[nodiscard]] std::span<const Command> ExpiryCommands();
[[nodiscard]] std::span<const Command> HashCommands();
[[nodiscard]] std::span<const Command> ScriptCommands();

}  // namespace kvd::resp
