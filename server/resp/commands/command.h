// The table of all commands. A row says which words are keys, which properties the command has, and
// which function serves it. Other code asks a row's flags, never its name.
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
inline constexpr KeyPlaces kDeclaredKeys = {.first = 3, .are_counted = true};

using Flags = uint32_t;
enum Flag : Flags {
  kReadsHeads = 1U << 0U,  // Its keys are read before it runs. A head is all but the value.
  kReads = 1U << 1U,       // Its keys are read with their values.
  kWrites = 1U << 2U,
  kNoAuth = 1U << 3U,       // A client may send it before it has authenticated.
  kNoMulti = 1U << 4U,      // MULTI refuses it.
  kNoScript = 1U << 5U,     // A script may not call it.
  kBarrier = 1U << 6U,      // It waits for a connection's earlier tasks, and later ones for it.
  kCountsKeys = 1U << 7U,   // It treats each key by itself and answers with a count, as DEL does.
  kAdds = 1U << 8U,         // The key's owner can run it as an increment.
  kSubtracts = 1U << 9U,    // The same, with a negative step.
  kScripting = 1U << 10U,   // It needs the right to use scripts.
  kRunsScript = 1U << 11U,  // Its first argument is a script.
  kSelects = 1U << 12U,     // Its first argument is the database that the client wants.
  kFlushes = 1U << 13U,     // It is refused after a refused SELECT.
  kUnwatches = 1U << 14U,   // Outside of MULTI, it ends all watching.
  kWalks = 1U << 15U,       // It scans the cluster.
};
inline constexpr Flags kOverwrites = kWrites;
inline constexpr Flags kWritesByHeads = kReadsHeads | kWrites;
inline constexpr Flags kRewrites = kReads | kWrites;

class Dialogue;
class Walk;
struct ServerContext;
struct Task;

struct Command {
  using OnKeys = Reply (*)(const Words&, Workspace&);  // Alone, in MULTI or in a script.
  using OnAllKeys = void (Walk::*)(const Words&);      // Needs kWalks, kBarrier and kNoScript.
  using OnServer = Reply (*)(const Words&, const ServerContext&);  // Needs kNoMulti and kNoScript.
  using OnDialogue = Task (Dialogue::*)(Words&);  // At once, also in MULTI. Needs kNoScript.

  [[nodiscard]] bool has(Flags any) const { return (flags & any) != 0; }

  std::string_view name;  // In lower case.
  int arity = 0;          // The number of words, with the name. Negative: at least so many.
  KeyPlaces keys;
  Flags flags = 0;
  std::variant<OnKeys, OnAllKeys, OnServer, OnDialogue> run;
  Flags (*flags_of)(const Words&) = nullptr;  // If set, it gives the flags of a call.
};

// A command with words that fit its arity.
struct Call {
  // An error if the number of words or keys is wrong.
  [[nodiscard]] static std::variant<Call, Reply> Make(const Command& command, Words words);

  // REQUIRES: the command runs OnKeys.
  [[nodiscard]] Reply Run(Workspace& workspace) const;

  Call(Call&&) = default;
  Call& operator=(Call&&) = default;
  ~Call() = default;

  const Command* command;
  Words words;
  std::vector<std::string_view> keys;  // They point into `words`.
  Flags flags;

 private:
  Call(const Command& of, Words with);
};

[[nodiscard]] std::span<const Command> AllCommands();

// nullptr if `name` is no command.
[[nodiscard]] const Command* FindCommand(std::string_view name);

// What INCR or one of its kin adds; nullopt for any other call.
[[nodiscard]] std::optional<int64_t> StepOf(const Call& call);

// The parts of AllCommands().
[[nodiscard]] std::span<const Command> StringCommands();
[[nodiscard]] std::span<const Command> NumberCommands();
[[nodiscard]] std::span<const Command> BitCommands();
[[nodiscard]] std::span<const Command> KeyCommands();
[[nodiscard]] std::span<const Command> ExpiryCommands();
[[nodiscard]] std::span<const Command> HashCommands();
[[nodiscard]] std::span<const Command> ScriptCommands();
[[nodiscard]] std::span<const Command> WalkCommands();
[[nodiscard]] std::span<const Command> ServerCommands();
[[nodiscard]] std::span<const Command> DialogueCommands();

}  // namespace kvd::resp
