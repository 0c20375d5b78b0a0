#include "server/resp/scripts/listing.h"

#include <array>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "server/resp/commands/errors.h"
#include "server/resp/commands/key_names.h"
#include "server/resp/commands/scan_options.h"

namespace kvd::resp {
namespace {

Reply ListInScript(std::string_view pattern, Workspace& workspace) {
  const auto match = Glob::Compile(pattern);
  if (!match || pattern.size() > 2 * workspace.around().max_key_bytes) return PatternTooLong();
  const Reply* listed = workspace.FindListed(pattern);
  if (listed == nullptr) return {};
  workspace.Spend(FootprintOf(*listed));
  Reply names = Reply::Array();
  std::set<std::string_view> changed;
  for (const KeyTable::Slot* slot : workspace.task().used) {
    const auto name = NameIn(workspace.database(), slot->key);
    if (!slot->is_changed() || !name || !match->Matches(*name)) continue;
    changed.insert(*name);
    if (slot->exists()) names.items.push_back(Reply::Bulk(std::string(*name)));
  }
  for (const Reply& name : listed->items) {
    if (!changed.contains(name.text)) names.items.push_back(name);
  }
  return names;
}

Reply KeysInScript(const Words& words, Workspace& workspace) {
  return ListInScript(words[1], workspace);
}

Reply ScanInScript(const Words& words, Workspace& workspace) {
  auto read = ScanOptions::Read(std::span(words).subspan(1), /*of_hash=*/false);
  if (auto* error = std::get_if<Reply>(&read)) return std::move(*error);
  const ScanOptions& options = std::get<ScanOptions>(read);
  Reply names = ListInScript(options.pattern, workspace);
  if (names.is_error()) return names;
  std::erase_if(names.items, [&](const Reply& name) {
    return options.type && !Is(*options.type, workspace.TypeNameOf(name.text));
  });
  return ScanReply(0, std::move(names));
}

}  // namespace

const Command* FindCommandOfScript(std::string_view name) {
  static constexpr std::array kListing = {Command{"keys", 2, kNoKey, kReads, KeysInScript},
                                          Command{"scan", -2, kNoKey, kReads, ScanInScript}};
  for (const Command& command : kListing) {
    if (Is(name, command.name)) return &command;
  }
  return FindCommand(name);
}

}  // namespace kvd::resp
