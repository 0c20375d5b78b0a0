// The table of all commands. A row says which words are keys, which properties the command has, and
// which function serves it. Other code asks a row's flags, never its name.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"
#include "server/resp/commands/flags.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

// Which words are keys: every `step`th from `first` to `last`, which counts from the end if
// it is negative.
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

class Dialogue;
class Walk;
struct Call;
struct ServerContext;
struct Task;

using Respond = absl::AnyInvocable<void(Reply)>;

struct Command {
  using OnKeys = Reply (*)(const Words&, Workspace&);   // Alone, in MULTI or in a script.
  using OnScript = Reply (*)(const Call&, Workspace&);  // Needs kRunsScript and kNoScript.
  using OnAllKeys = void (Walk::*)(const Words&);       // Needs kWalks, kBarrier and kNoScript.
  using OnServer = Reply (*)(const Words&, const ServerContext&);  // Needs kNoMulti and kNoScript.
  using InTurn = void (*)(const Words&, const ServerContext&, Respond);  // Needs kRunsInTurn.
  using OnDialogue = Task (Dialogue::*)(Words&);  // At once, also in MULTI. Needs kNoScript.

  [[nodiscard]] bool has(Flags any) const { return (flags & any) != 0; }

  std::string_view name;  // In lower case.
  int arity = 0;          // The number of words, with the name. Negative: at least so many.
  KeyPlaces keys;
  Flags flags = 0;
  std::variant<OnKeys, OnScript, OnAllKeys, OnServer, InTurn, OnDialogue> run;
  Flags (*flags_of)(const Words&) = nullptr;  // If set, it gives the flags of a call.

  // If set, it gives the keys of a call, as views of its words. These fit the arity, but may be
  // malformed otherwise.
  std::vector<std::string_view> (*keys_of)(const Words&) = nullptr;
};

struct ScriptText {
  std::string sha1;  // In lower-case hexadecimal digits.
  std::string source;
};
using SharedScript = std::shared_ptr<const ScriptText>;

// A command with words that fit its arity.
struct Call {
  // An error if the number of words or keys is wrong, or a key has a reserved name.
  [[nodiscard]] static std::variant<Call, Reply> Make(const Command& command, Words words,
                                                      uint32_t database);

  // REQUIRES: the command runs OnKeys or OnScript.
  [[nodiscard]] Reply Run(Workspace& workspace) const;

  // REQUIRES: the command has kRunsScript.
  [[nodiscard]] const std::string& source() const { return script ? script->source : words[1]; }

  Call(Call&&) = default;
  Call& operator=(Call&&) = default;
  ~Call() = default;

  const Command* command;
  Words words;
  std::vector<std::string_view> keys;  // Their stored names, which stay valid if the call is moved.
  Flags flags;
  uint32_t database;
  SharedScript script;  // Set if the words have only its SHA-1.

 private:
  Call(const Command& of, Words with, uint32_t in);

  std::vector<std::string> prefixed_;  // The stored names that differ from their words.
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
[[nodiscard]] std::span<const Command> HyperLogLogCommands();
[[nodiscard]] std::span<const Command> KeyCommands();
[[nodiscard]] std::span<const Command> ExpiryCommands();
[[nodiscard]] std::span<const Command> HashCommands();
[[nodiscard]] std::span<const Command> BitFieldCommands();
[[nodiscard]] std::span<const Command> MemberCommands();
[[nodiscard]] std::span<const Command> ListCommands();
[[nodiscard]] std::span<const Command> PopCommands();
[[nodiscard]] std::span<const Command> SetCommands();
[[nodiscard]] std::span<const Command> SortedSetCommands();
[[nodiscard]] std::span<const Command> SortedRangeCommands();
[[nodiscard]] std::span<const Command> SetAlgebraCommands();
[[nodiscard]] std::span<const Command> StreamWriteCommands();
[[nodiscard]] std::span<const Command> StreamReadCommands();
[[nodiscard]] std::span<const Command> StreamPendingCommands();
[[nodiscard]] std::span<const Command> StreamAdminCommands();
[[nodiscard]] std::span<const Command> SortCommands();
[[nodiscard]] std::span<const Command> ScriptCommands();
[[nodiscard]] std::span<const Command> WalkCommands();
[[nodiscard]] std::span<const Command> ServerCommands();
[[nodiscard]] std::span<const Command> InfoCommands();
[[nodiscard]] std::span<const Command> PubSubCommands();
[[nodiscard]] std::span<const Command> DialogueCommands();

}  // namespace kvd::resp
