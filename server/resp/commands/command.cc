#include "server/resp/commands/command.h"

#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "server/resp/commands/errors.h"

namespace kvd::resp {
namespace {

std::optional<Reply> RefuseKeyCount(const Words& words, int first) {
  const auto count = ToInteger(words[first - 1]);
  if (!count) return NotAnInteger();
  if (*count < 0) return Reply::Error("ERR Number of keys can't be negative");
  if (*count <= std::ssize(words) - first) return std::nullopt;
  return Reply::Error("ERR Number of keys can't be greater than number of args");
}

}  // namespace

std::variant<Call, Reply> Call::Make(const Command& command, Words words) {
  const KeyPlaces& places = command.keys;
  if (!FitsArity(words, command.arity) || (std::ssize(words) - places.first) % places.step != 0) {
    return WrongArity(command.name);
  }
  if (places.are_counted) {
    if (auto error = RefuseKeyCount(words, places.first)) return *std::move(error);
  }
  return Call(command, std::move(words));
}

Call::Call(const Command& of, Words with)
    : command(&of),
      words(std::move(with)),
      flags(of.flags_of != nullptr ? of.flags_of(words) : of.flags) {
  const auto [first, last, step, are_counted] = of.keys;
  int64_t end = last < 0 ? std::ssize(words) : last + 1;
  if (are_counted) end = first + *ToInteger(words[first - 1]);
  for (int64_t at = first; first != 0 && at < end; at += step) keys.emplace_back(words[at]);
}

Reply Call::Run(Workspace& workspace) const {
  return workspace.Attempt(
      keys, [&] { return std::get<Command::OnKeys>(command->run)(words, workspace); });
}

std::span<const Command> AllCommands() {
  static const auto& kAll = *[] {
    auto* all = new std::vector<Command>;
    for (const auto part :
         {StringCommands(), NumberCommands(), BitCommands(), KeyCommands(), ExpiryCommands(),
          HashCommands(), ScriptCommands(), WalkCommands(), ServerCommands(), DialogueCommands()}) {
      all->insert(all->end(), part.begin(), part.end());
    }
    return all;
  }();
  return kAll;
}

const Command* FindCommand(std::string_view name) {
  static const auto& kByName = *[] {
    auto* by_name = new absl::flat_hash_map<std::string, const Command*>;
    for (const Command& command : AllCommands()) by_name->emplace(command.name, &command);
    return by_name;
  }();
  const auto found = kByName.find(absl::AsciiStrToLower({name.data(), name.size()}));
  return found == kByName.end() ? nullptr : found->second;
}

}  // namespace kvd::resp
