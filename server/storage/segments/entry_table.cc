#include "server/storage/segments/entry_table.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/storage/record.h"

namespace kvd::storage {

void AddToRuns(std::vector<EntryRun>& runs, const EntryRange& entry, uint32_t offset) {
  constexpr size_t kFirstSlots = 16;
  EntryRange* range = runs.empty() ? nullptr : &runs.back().range;
  if (range != nullptr && range->last + 1 == entry.first && range->term == entry.term &&
      uint64_t{range->bytes} + entry.bytes <= kMaxRangeBytes) {
    range->last = entry.last;
    range->bytes += entry.bytes;
  } else {
    runs.push_back({.range = entry});
    runs.back().slots.reserve(kFirstSlots);
  }
  runs.back().slots.push_back({.offset = offset, .bytes = entry.bytes});
}

StatusOr<std::vector<Slot>> FindSlots(std::span<const EntryRun> runs, const EntryRange& wanted) {
  std::vector<Slot> slots(wanted.count());
  for (const EntryRun& run : runs) {
    const Index first = std::max(run.range.first, wanted.first);
    const Index last = std::min(run.range.last, wanted.last);
    if (first > last) continue;
    std::copy_n(&run.slots[first - run.range.first], last - first + 1,
                &slots[first - wanted.first]);
  }
  if (std::ranges::count(slots, 0U, &Slot::bytes) == 0) return slots;
  return MalformedRecord(fmt::format("lacks some of log entries {} to {} of group {}", wanted.first,
                                     wanted.last, wanted.group.value));
}

std::vector<EntryRange> RangesOf(const EntryTable& table) {
  std::vector<EntryRange> ranges;
  for (const GroupId group : table.SortedKeys()) {
    for (const EntryRun& run : table.at(group)) ranges.push_back(run.range);
  }
  return ranges;
}

}  // namespace kvd::storage
