#include "server/resp/commands/command.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/key_names.h"

namespace kvd::resp {
namespace {

std::optional<Reply> RefuseKeyCount(const Words& words, int first) {
  const auto count = ToInteger(words[first - 1]);
  if (!count) return NotAnInteger();
  if (*count < 0) return Reply::Error("ERR Number of keys can't be negative");
  if (*count <= std::ssize(words) - first) return std::nullopt;
  return Reply::Error("ERR Number of keys can't be greater than number of args");
}

std::vector<std::string_view> KeysAt(const KeyPlaces& places, const Words& words) {
  const auto [first, last, step, are_counted] = places;
  int64_t end = (last < 0 ? std::ssize(words) : 0) + last + 1;
  if (are_counted) end = first + *ToInteger(words[first - 1]);
  std::vector<std::string_view> keys;
  for (int64_t at = first; first != 0 && at < end; at += step) keys.emplace_back(words[at]);
  return keys;
}

// Applies resp.max_value_bytes to the elements that a call may store. If they do not fit, the
// command fails. Strings, and the limit of one value, are judged where they are stored.
bool ArgumentsFit(const Call& call, Workspace& workspace) {
  if ((call.flags & kStoresArguments) == 0 || workspace.task().puts_back) return true;
  const Paging& paging = workspace.around().paging;
  const auto arguments = std::span(call.words).subspan(2);
  const size_t longest = std::ranges::max_element(arguments, {}, std::ranges::size)->size();
  const bool applies = paging.takes_large_values() || paging.has_lower_limit();
  return !applies || longest <= paging.max_large_bytes || workspace.Fits(longest);
}

}  // namespace

std::variant<Call, Reply> Call::Make(const Command& command, Words words, uint32_t database) {
  const KeyPlaces& places = command.keys;
  if (!FitsArity(words, command.arity) || (std::ssize(words) - places.first) % places.step != 0) {
    return WrongArity(command.name);
  }
  if (places.are_counted && command.keys_of == nullptr) {
    if (auto error = RefuseKeyCount(words, places.first)) return *std::move(error);
  }
  Call call(command, std::move(words), database);
  for (std::string_view& key : call.keys) {
    if (IsReservedName(database, key)) return ReservedName(key);
    if (IsStoredAsItIs(database, key)) continue;
    call.prefixed_.reserve(call.keys.size());  // So that they never move.
    key = call.prefixed_.emplace_back(StoredName(database, key));
  }
  return call;
}

Call::Call(const Command& of, Words with, uint32_t in)
    : command(&of),
      words(std::move(with)),
      keys(of.keys_of != nullptr ? of.keys_of(words) : KeysAt(of.keys, words)),
      flags(of.flags_of != nullptr ? of.flags_of(words) : of.flags),
      database(in) {}

Reply Call::Run(Workspace& workspace) const {
  workspace.Select(database);
  workspace.Expect(words.size());
  return workspace.Attempt({command->name, flags}, keys, [&] {
    const auto* run = std::get_if<Command::OnKeys>(&command->run);
    if (run == nullptr) return std::get<Command::OnScript>(command->run)(*this, workspace);
    return ArgumentsFit(*this, workspace) ? (*run)(words, workspace) : Reply();
  });
}

std::span<const Command> AllCommands() {
  static const auto& kAll = *[] {
    auto* all = new std::vector<Command>;
    for (const auto part : {StringCommands(),      NumberCommands(),        BitCommands(),
                            KeyCommands(),         ExpiryCommands(),        HashCommands(),
                            BitFieldCommands(),    MemberCommands(),        ListCommands(),
                            PopCommands(),         SetCommands(),           SortedSetCommands(),
                            SortedRangeCommands(), SetAlgebraCommands(),    StreamWriteCommands(),
                            StreamReadCommands(),  StreamPendingCommands(), StreamAdminCommands(),
                            SortCommands(),        ScriptCommands(),        WalkCommands(),
                            ServerCommands(),      InfoCommands(),          PubSubCommands(),
                            DialogueCommands(),    HyperLogLogCommands()}) {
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
