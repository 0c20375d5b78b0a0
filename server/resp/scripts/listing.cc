#include "server/resp/scripts/listing.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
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

bool ListsAlike(const Listing& one, const Listing& other) {
  return one.database == other.database && one.pattern == other.pattern &&
         (one.pages == 0) == (other.pages == 0);
}

// The matching keys that the task has written.
NameSet WrittenNames(const Glob& match, Workspace& workspace) {
  NameSet written;
  for (const KeyTable::Slot* slot : workspace.task().used) {
    if (!slot->is_changed() || !slot->exists()) continue;
    const auto name = NameIn(workspace.database(), slot->key);
    if (name && match.Matches(*name)) written.insert(*name);
  }
  return written;
}

// `listed` with the keys of `written`, and without those that the task has seen to be absent.
Reply AmendListed(const Reply& listed, const NameSet& written, Workspace& workspace) {
  workspace.Spend(FootprintOf(listed));
  Reply names = Reply::Array();
  if (workspace.has_failed()) return names;
  for (const std::string_view name : written) names.items.push_back(Reply::Bulk(std::string(name)));
  for (const Reply& name : listed.items) {
    if (!written.contains(name.text) && !workspace.HasSeenAbsent(name.text))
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
  Workspace::TaskState& task = workspace.task();
  task.has_whole_listing = true;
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

// Returns the listed pages from the wanted one on. If there are none, it asks for a walk.
std::span<const Reply> FindListedPages(Listing wanted, Workspace& workspace) {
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
    if (*number < pages.size()) {
      if (listing.cursor == 0 && pages[*number].items[0].text == "0") task.has_whole_listing = true;
      return pages.subspan(*number);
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
  return AmendListed(pages.front().items[1], written, workspace);
}

Reply ScanInScript(const Words& words, Workspace& workspace) {
  auto read = ScanOptions::Read(std::span(words).subspan(1), /*of_hash=*/false);
  if (auto* error = std::get_if<Reply>(&read)) return std::move(*error);
  auto& options = std::get<ScanOptions>(read);
  if (IsTooLongToList(options.pattern, workspace)) return PatternTooLong();
  const auto is_absent = [&](const Reply& name) { return workspace.HasSeenAbsent(name.text); };
  Reply names = Reply::Array();
  // As in Redis, keys that the script has deleted do not count toward COUNT, so further pages make
  // up for them. Otherwise a script that deletes a page and scans from 0 again would find nothing.
  for (bool needs_more = true; needs_more;) {
    const auto pages = FindListedPages({.database = workspace.database(),
                                        .pattern = std::string(options.pattern),
                                        .cursor = options.cursor,
                                        .count = options.count,
                                        .pages = 1},
                                       workspace);
    if (pages.empty()) return {};
    Reply found = NamesOnPage(pages, options, workspace);
    std::ranges::move(found.items, std::back_inserter(names.items));
    options.cursor = static_cast<uint64_t>(*ToInteger(pages.front().items[0].text));
    needs_more = options.cursor != 0 && std::cmp_less(names.items.size(), options.count) &&
                 std::ranges::any_of(pages.front().items[1].items, is_absent);
  }
  std::erase_if(names.items, [&](const Reply& name) {
    return options.type && !Is(*options.type, workspace.TypeNameOf(name.text));
  });
  return ScanReply(options.cursor, std::move(names));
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
