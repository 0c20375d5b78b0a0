// A segment that is not among the newest. Its file is closed, and its entry table is in an index
// file (index_file.h). Where that file is unusable, the table is rebuilt from the segment.
// Errors are those of ReadOnlyFile, and DATA_LOSS for wrong bytes.
//
// Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "server/storage/segments/batch.h"
#include "server/storage/segments/entry_table.h"

namespace kvd::storage {

struct OldSegment {
  std::string path;
  uint64_t salt = 0;
  uint64_t bytes = 0;        // The size of the segment's file.
  uint64_t index_bytes = 0;  // The size of its index file.
};

// Writes the index file and returns its size, or 0 after an error, which only makes reads slower.
[[nodiscard]] uint64_t SaveIndex(const OldSegment& segment, const EntryTable& table);

// The ranges of all entries that were written to the segment. Reads only the index file.
[[nodiscard]] StatusOr<std::vector<EntryRange>> IndexedRanges(const OldSegment& segment);

// Replaces an unusable index file. That may fail, so `rebuilt` keeps the table for further calls.
using RebuiltTable = std::optional<StatusOr<EntryTable>>;
[[nodiscard]] StatusOr<std::vector<Slot>> SlotsIn(const OldSegment& segment,
                                                  const EntryRange& wanted, RebuiltTable& rebuilt);

// Reads what a start needs of the segment at `path`, and replaces an unusable index file.
struct LoadedSegment {
  OldSegment segment;
  std::vector<EntryRange> ranges = {};
};
[[nodiscard]] StatusOr<LoadedSegment> LoadOldSegment(const std::string& path, SegmentNumber number);

// Checks all batches of the segment on the disk.
[[nodiscard]] Status VerifyOldSegment(const OldSegment& segment);

}  // namespace kvd::storage
