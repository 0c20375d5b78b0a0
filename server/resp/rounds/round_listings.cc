// What a Round does about the keys that its task has listed. README.md has the rules.

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "common/check.h"
#include "server/resp/commands/key_names.h"
#include "server/resp/rounds/round.h"

namespace kvd::resp {
namespace {

// After so many range conflicts, a task that can do without a range check does so.
constexpr uint8_t kConflictsBeforeSkipping = 3;

// After so many, any other task gets TRYAGAIN.
constexpr uint8_t kMaxRangeConflicts = 8;

// Calls `visit` with the database and the names of each KEYS and each page of SCAN in the scripts.
void ForEachListedPage(Task& task, const auto& visit) {
  const auto found = std::span(task.walked).last(task.listings.size());
  for (const Workspace::Listing& listing : task.listings) {
    Reply& reply = found[listing.place];
    if (listing.pages == 0) {
      visit(listing.database, reply.items);
    } else {
      for (Reply& page : reply.items) visit(listing.database, page.items[1].items);
    }
  }
}

bool WasReadAsAbsent(const KeyTable::Slot& slot) {
  return slot.known != Extent::kNothing && (slot.version == 0 || slot.stored_expiry.has_passed());
}

// Removes the keys from the task's listings that the pass has used, and that no longer exist.
// Returns whether there were any.
bool DropVanishedKeys(Task& task, KeyTable& table) {
  absl::flat_hash_set<std::string_view> absent;
  for (const auto& [key, slot] : table.slots()) {
    if (slot.used_by != 0 && WasReadAsAbsent(slot)) absent.insert(key);
  }
  if (absent.empty()) return false;
  size_t dropped = 0;
  ForEachListedPage(task, [&](uint32_t database, std::vector<Reply>& names) {
    dropped += std::erase_if(
        names, [&](const Reply& name) { return absent.contains(StoredName(database, name.text)); });
  });
  return dropped > 0;
}

// Notes the listed keys that the pass has overwritten without reading them, because that would
// bring back a key that was deleted. Returns whether there were any.
bool NoteOverwrittenKeys(Task& task, KeyTable& table) {
  bool has_noted = false;
  ForEachListedPage(task, [&](uint32_t database, const std::vector<Reply>& names) {
    for (const Reply& name : names) {
      const auto found = table.slots().find(StoredName(database, name.text));
      if (found == table.slots().end()) continue;
      KeyTable::Slot& slot = found->second;
      if (!slot.is_changed() || slot.known != Extent::kNothing) continue;
      table.NeedOverwritten(slot);
      has_noted = true;
    }
  });
  return has_noted;
}

// Whether the pass deletes every key that the task has listed, and writes nothing else.
bool DeletesAllListedKeys(Task& task, KeyTable& table) {
  absl::flat_hash_set<std::string> listed;
  ForEachListedPage(task, [&](uint32_t database, const std::vector<Reply>& names) {
    for (const Reply& name : names) listed.insert(StoredName(database, name.text));
  });
  for (const auto& [key, slot] : table.slots()) {
    if (!slot.is_changed()) continue;
    if (slot.exists() || (listed.erase(key) == 0 && !WasReadAsAbsent(slot))) return false;
  }
  return listed.empty();
}

// One KEYS shows one state by itself.
bool OnlyListsOnce(const Task& task, const KeyTable& table) {
  return task.walked.size() == 1 && task.listings.size() == 1 && task.listings[0].pages == 0 &&
         !task.listed_ranges->has_changed() && table.UsedKeys(Extent::kNothing).empty();
}

Refusal TooManyListedKeys() {
  return {
      .reason = Reason::kValueTooLarge,
      .message = fmt::format(
          "the script lists keys and then writes, but more than {} keys begin like its patterns, "
          "or these need more than {} ranges; nothing was written: put more text before the "
          "first wildcard, or let each call SCAN a part of the keys and return its cursor",
          node::kMaxCheckedKeys, node::kMaxRanges)};
}

}  // namespace

bool Round::MayRelyOnListings() {
  attempt_->range_checking = RangeChecking::kNotNeeded;
  if (plan_.tasks.empty() || plan_.tasks.front()->listed_ranges == nullptr) return true;
  KVD_CHECK(plan_.tasks.size() == 1 && plan_.lines.empty(), "a task with listed ranges runs alone");
  if (attempt_->pass->outcomes.front().unlisted) return true;
  Task& task = *plan_.tasks.front();
  const bool has_dropped_keys = DropVanishedKeys(task, table_);
  if (has_dropped_keys) task.listed_ranges->MarkChanged();
  const std::optional<RangeChecking> checking = RangeCheckingFor(task);
  if (checking == RangeChecking::kChecked && task.listed_ranges->has_changed()) {
    OnRangeConflict(/*writes=*/HasEffects());
  } else if (has_dropped_keys) {
    RunPass();
  } else if (!checking) {
    OnRefused(TooManyListedKeys());
  } else if (checking != RangeChecking::kChecked && HasEffects() &&
             NoteOverwrittenKeys(task, table_)) {
    ReadNotedKeys();
  } else {
    attempt_->range_checking = *checking;
    return true;
  }
  return false;
}

// Returns nullopt if the pass needs a check that no commit can carry.
std::optional<RangeChecking> Round::RangeCheckingFor(Task& task) {
  const Pass& pass = *attempt_->pass;
  const ListedRanges& ranges = *task.listed_ranges;
  const bool writes = HasEffects();
  if (ranges.checks().empty() && !ranges.is_too_large()) return RangeChecking::kNotNeeded;
  if (!writes && OnlyListsOnce(task, table_)) return RangeChecking::kNotNeeded;
  // Below feature level 11, a node could not read this commit's note after a crash and a rollback.
  if (pass.moves_elements && !backend_.cluster().allows_notes_with_ranges) {
    return RangeChecking::kNotNeeded;
  }
  if (!ranges.is_too_large() && task.range_conflicts < kConflictsBeforeSkipping) {
    return RangeChecking::kChecked;
  }
  // No write may depend on the absence of a key. If all listed keys are deleted, one that the
  // listing has missed is like one that was written just afterwards.
  const bool may_skip = !writes || !pass.outcomes.front().has_whole_listing ||
                        (pass.effects.messages.empty() && DeletesAllListedKeys(task, table_));
  if (ranges.is_too_large()) {
    return may_skip ? std::optional(RangeChecking::kSkippedForSize) : std::nullopt;
  }
  return may_skip ? RangeChecking::kSkippedForConflicts : RangeChecking::kChecked;
}

// The keys were read after the listing. If the ranges are still as listed, they were so then too.
void Round::CheckRangesAndDeliver() {
  if (attempt_->range_checking != RangeChecking::kChecked) return Deliver();
  node::RangeRead check{.purpose = node::HoldPurpose::kCheck,
                        .ranges = plan_.tasks.front()->listed_ranges->checks()};
  backend_.Ask(std::nullopt, std::move(check),
               Await(RoundPhase::kReading, &Round::OnRangesChecked));
}

void Round::OnRangesChecked(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) return OnRefused(*refusal);
  std::get<node::RangesRead>(result).failed_start ? OnRangeConflict(/*writes=*/false) : Deliver();
}

// The round ends without a reply, so the session runs the task's walks and a new round.
void Round::OnRangeConflict(bool writes) {
  ++context_.counts.conflicts;
  Task& task = *plan_.tasks.front();
  if (++task.range_conflicts >= kMaxRangeConflicts) {
    return OnRefused({.reason = Reason::kOverloaded,
                      .message = "the keys that the script lists kept changing or expiring; "
                                 "not written: try again, or list fewer keys"});
  }
  // Other tasks that list the ranges wait for their turn. Plain writers only wait if they must, and
  // nobody waits for a reader.
  if (writes) {
    task.range_reservation = std::make_unique<RangeReservation>(
        RangeReservation{.ranges = task.listed_ranges->JoinedRanges(),
                         .excludes_writers = task.range_conflicts > 1});
  }
  staging_.Discard();
  reservation_.Release();
  End();
}

}  // namespace kvd::resp
