// Where the entries of one segment are. The table lists every entry that was written to the
// segment, also those that were deleted later. Of two entries with one index, the later one counts.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "common/lookup_map.h"
#include "common/status.h"
#include "common/types.h"

namespace kvd::storage {

// Several entries are described together only up to this size. That bounds the error when the size
// of some of them is estimated from their number.
inline constexpr uint64_t kMaxRangeBytes = uint64_t{64} << 10U;

// Consecutive entries of one term in one segment. Those of other groups may lie between them.
struct EntryRange {
  GroupId group;
  Index first = 0;
  Index last = 0;
  Term term = 0;
  uint32_t bytes = 0;

  [[nodiscard]] uint64_t count() const { return last - first + 1; }
};

// The place of an entry's change (changes.h) in its segment.
struct Slot {
  uint32_t offset = 0;
  uint32_t bytes = 0;

  [[nodiscard]] uint64_t end() const { return uint64_t{offset} + bytes; }
};

struct EntryRun {
  EntryRange range;
  std::vector<Slot> slots = {};  // One for each entry of `range`.
};

// Each group's runs, in the order in which they were written.
using EntryTable = LookupMap<GroupId, std::vector<EntryRun>>;

// Adds one entry, whose change begins at `offset`, to the runs of its group.
void AddToRuns(std::vector<EntryRun>& runs, const EntryRange& entry, uint32_t offset);

// The slots of `wanted` among the runs of its group. DATA_LOSS if one is missing.
[[nodiscard]] StatusOr<std::vector<Slot>> FindSlots(std::span<const EntryRun> runs,
                                                    const EntryRange& wanted);

// The ranges of all runs, group by group.
[[nodiscard]] std::vector<EntryRange> RangesOf(const EntryTable& table);

}  // namespace kvd::storage
