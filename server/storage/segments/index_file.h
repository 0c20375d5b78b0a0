// The file that holds the entry table of an old segment, such as "0000000012.index". It can be
// rebuilt from the segment, so it is never synced, and may be missing, torn or left over.
//
//   file      the offsets u32 of the 257 records and of their end | summary | 256 buckets
//   summary   a record (record.h) of the segment's salt u64 | all ranges
//   bucket    a record of the salt u64 | the runs of the groups with this number modulo 256;
//             nothing if there are none
//   range     group u32 | first index u64 | entries u32 | term u64 | bytes u32
//   run       range | for each entry: offset u32 | bytes u32
//
// A start reads only the summary, and a reader only one bucket.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/status.h"
#include "server/storage/disk_check.h"
#include "server/storage/segments/entry_table.h"

namespace kvd::storage {

[[nodiscard]] std::string EncodeIndexFile(uint64_t salt, const EntryTable& table);

struct IndexSummary {
  uint64_t salt = 0;
  std::vector<EntryRange> ranges = {};  // As RangesOf() returns them.
};
[[nodiscard]] StatusOr<IndexSummary> ReadIndexSummary(const ReadOnlyFile& file);

// DATA_LOSS if the file is damaged, or is not that of the segment with `salt`.
[[nodiscard]] StatusOr<std::vector<Slot>> ReadIndexSlots(const ReadOnlyFile& file, uint64_t salt,
                                                         const EntryRange& wanted);

}  // namespace kvd::storage
