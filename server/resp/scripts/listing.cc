#include "server/resp/scripts/listing.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "server/resp/commands/errors.h"
#include "server/resp/commands/key_names.h"
#include "server/resp/commands/scan_options.h"

namespace kvd::resp {
namespace {

using Listing = Workspace::Listing;
using Stage = Listing::Stage;
using NameSet = std::set<std::string_view>;

// Undoes the task. Its error counts only if no further walk is allowed.
void AskForWalk(Listing wanted, size_t place, Workspace& workspace) {
  constexpr size_t kMaxListings = 8;  // Each further one repeats the walks of the others.
  constexpr uint32_t kMaxPredecessors = 100;
  Workspace::TaskState& task = workspace.task();
  if (place == kMaxListings) {
    return workspace.FailTask(fmt::format(
        "ERR a script may give KEYS and SCAN {} patterns; nothing was written", kMaxListings));
  }
  wanted.place = static_cast<uint32_t>(place);
  if (place < task.listings.size()) wanted.predecessors = task.listings[place].predecessors + 1;
  if (wanted.predecessors <= kMaxPredecessors) task.unlisted = std::move(wanted);
  workspace.FailTask("TRYAGAIN the cursor of the script's SCAN kept changing; not written");
}

void RunAgainAt(Stage stage, Listing listing, Workspace& workspace) {
  const uint32_t place = listing.place;
  listing.stage = stage;
  listing.pages = 1;
  AskForWalk(std::move(listing), place, workspace);
}

void OnIgnored(const Workspace::UnusedCursor& cursor, Workspace& workspace) {
  Listing listing = workspace.task().listings[cursor.place];
  if (listing.stage == Stage::kProbe) return RunAgainAt(Stage::kAllKeys, listing, workspace);
  // A script that uses each key cannot take more than kMaxKeys, so the walk may give up there.
  if (workspace.task().used.size() >= std::max<size_t>(cursor.keys_on_page, 1)) {
    listing.max_keys = Workspace::kMaxKeys;
  }
  RunAgainAt(Stage::kProbe, std::move(listing), workspace);
}

// A script that begins the same scan again has ignored the cursor, and might loop for ever.
void TrackCursor(const Workspace::UnusedCursor& cursor, Workspace& workspace) {
  auto& unused = workspace.task().unused_cursors;
  const auto earlier = std::ranges::find(unused, cursor.place, &Workspace::UnusedCursor::place);
  if (earlier != unused.end()) return OnIgnored(*earlier, workspace);
  unused.push_back(cursor);
}

// `is_used` judges the digits of a cursor.
void DropUsedCursors(absl::FunctionRef<bool(std::string_view)> is_used, Workspace& workspace) {
  std::erase_if(workspace.task().unused_cursors, [&](const Workspace::UnusedCursor& cursor) {
    if (!is_used(cursor.digits)) return false;
    const Listing& listing = workspace.task().listings[cursor.place];
    if (listing.stage == Stage::kProbe) RunAgainAt(Stage::kPagesForGood, listing, workspace);
    return true;
  });
}

bool HasDigits(const Reply& reply, std::string_view digits) {
  if (reply.kind == Reply::Kind::kInteger) return std::to_string(reply.number) == digits;
  return reply.text.find(digits) != std::string::npos ||
         std::ranges::any_of(reply.items,
                             [&](const Reply& item) { return HasDigits(item, digits); });
}

bool ListsAlike(const Listing& one, const Listing& other) {
  return one.database == other.database && one.pattern == other.pattern &&
         (one.pages == 0) == (other.pages == 0);
}

// The matching keys that the task has written.
NameSet WrittenNames(const Glob& match, Workspace& workspace) {
  NameSet written;
  for (const KeyTable::Slot* slot : workspace.task().used) {
    const auto name = NameIn(workspace.database(), slot->key);
    if (slot->is_changed() && slot->exists() && name && match.Matches(*name)) written.insert(*name);
  }
  return written;
}

// `listed` with the keys of `written`, and without those that the task has deleted.
Reply AmendListed(const Reply& listed, const NameSet& written, Workspace& workspace) {
  workspace.Spend(FootprintOf(listed));
  Reply names = Reply::Array();
  if (workspace.has_failed()) return names;
  for (const std::string_view name : written) names.items.push_back(Reply::Bulk(std::string(name)));
  for (const Reply& name : listed.items) {
    if (!written.contains(name.text) && !workspace.HasDeleted(name.text))
      names.items.push_back(name);
  }
  return names;
}

bool IsTooLongToList(std::string_view pattern, const Workspace& workspace) {
  return pattern.size() > 2 * workspace.around().max_key_bytes;
}

Reply KeysInScript(const Words& words, Workspace& workspace) {
  const auto match = Glob::Compile(words[1]);
  if (!match || IsTooLongToList(words[1], workspace)) return PatternTooLong();
  const Workspace::TaskState& task = workspace.task();
  Listing wanted{.database = workspace.database(), .pattern = words[1]};
  for (const Listing& listing : task.listings) {
    if (!ListsAlike(listing, wanted)) continue;
    return AmendListed(task.listed[listing.place], WrittenNames(*match, workspace), workspace);
  }
  AskForWalk(std::move(wanted), task.listings.size(), workspace);
  return {};
}

// The number of the page that `wanted` asks for. It may be the one behind `pages`.
std::optional<size_t> NumberOfPage(const Listing& wanted, const Listing& listing,
                                   std::span<const Reply> pages) {
  if (wanted.cursor == listing.cursor && wanted.count == listing.count) return 0;
  if (wanted.cursor == 0) return std::nullopt;
  const std::string cursor = std::to_string(wanted.cursor);
  for (size_t at = 0; at < pages.size(); ++at) {
    if (pages[at].items[0].text == cursor) return at + 1;
  }
  return std::nullopt;
}

struct ListedPages {
  std::span<const Reply> pages = {};  // From the wanted one on.
  const Listing* listing = nullptr;
};

// If there are no pages, it asks for a walk.
ListedPages FindListedPages(Listing wanted, Workspace& workspace) {
  constexpr uint32_t kGrowth = 8;
  Workspace::TaskState& task = workspace.task();
  size_t place = task.listings.size();
  for (const Listing& listing : task.listings) {
    if (!ListsAlike(listing, wanted)) continue;
    const std::span<const Reply> pages = task.listed[listing.place].items;
    const uint32_t bit = 1U << listing.place;
    const auto number = NumberOfPage(wanted, listing, pages);
    if (!number) {
      // A script may keep its cursor in a key, which another client has advanced since the walk.
      if ((task.used_listings & bit) == 0) place = listing.place;
      continue;
    }
    task.used_listings |= bit;
    if (*number < pages.size()) return {pages.subspan(*number), &listing};
    if (listing.stage == Stage::kAllKeys) {
      RunAgainAt(Stage::kPagesForGood, listing, workspace);
      return {};
    }
    wanted = listing;
    wanted.pages = std::min(kGrowth * listing.pages, Listing::kMaxPages);
    place = listing.place;
    break;
  }
  AskForWalk(std::move(wanted), place, workspace);
  return {};
}

// Keys that the script has created before its scan are on the first page.
Reply NamesOnPage(std::span<const Reply> pages, const ScanOptions& options, Workspace& workspace) {
  NameSet written = options.cursor == 0 ? WrittenNames(options.match, workspace) : NameSet();
  for (const Reply& later : pages.subspan(1)) {
    if (written.empty()) break;
    for (const Reply& name : later.items[1].items) written.erase(name.text);
  }
  Reply names = AmendListed(pages.front().items[1], written, workspace);
  std::erase_if(names.items, [&](const Reply& name) {
    return options.type && !Is(*options.type, workspace.TypeNameOf(name.text));
  });
  return names;
}

Reply ScanInScript(const Words& words, Workspace& workspace) {
  auto read = ScanOptions::Read(std::span(words).subspan(1), /*of_hash=*/false);
  if (auto* error = std::get_if<Reply>(&read)) return std::move(*error);
  const ScanOptions& options = std::get<ScanOptions>(read);
  if (IsTooLongToList(options.pattern, workspace)) return PatternTooLong();
  const auto [pages, listing] = FindListedPages({.database = workspace.database(),
                                                 .pattern = std::string(options.pattern),
                                                 .cursor = options.cursor,
                                                 .count = options.count,
                                                 .pages = 1,
                                                 .has_count = options.has_count},
                                                workspace);
  if (pages.empty()) return {};
  const Reply& cursor = pages.front().items[0];
  const bool is_tracked =
      options.cursor == 0 && cursor.text != "0" && listing->stage <= Stage::kProbe;
  const bool is_probe = is_tracked && listing->stage == Stage::kProbe;
  Reply names = is_probe ? Reply::Array() : NamesOnPage(pages, options, workspace);
  if (is_tracked) TrackCursor({cursor.text, listing->place, names.items.size()}, workspace);
  return Reply::Tuple(cursor, std::move(names));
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

void NoteUsedCursors(const Words& words, Workspace& workspace) {
  if (workspace.task().unused_cursors.empty()) return;
  for (const std::string& word : words) {
    DropUsedCursors([&](std::string_view digits) { return word.find(digits) != std::string::npos; },
                    workspace);
  }
}

void ReviewListings(const Reply& result, bool has_exceeded_limit, Workspace& workspace) {
  Workspace::TaskState& task = workspace.task();
  if (task.listings.empty()) return;
  DropUsedCursors([&](std::string_view digits) { return HasDigits(result, digits); }, workspace);
  const auto unused = std::exchange(task.unused_cursors, {});
  if (task.unlisted) return;
  for (const Listing& listing : task.listings) {
    if (has_exceeded_limit && listing.stage == Stage::kAllKeys && listing.has_count) {
      return RunAgainAt(Stage::kPagesForGood, listing, workspace);
    }
  }
  for (const Workspace::UnusedCursor& cursor : unused) {
    // More keys would not help a script whose first page was too much.
    if (has_exceeded_limit && task.listings[cursor.place].stage == Stage::kPages) return;
    if (!task.unlisted) OnIgnored(cursor, workspace);
  }
}

}  // namespace kvd::resp
