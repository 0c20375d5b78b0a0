// Reads a range of entries from its segment, for a reader of the log or to copy it forward.
// Entries that lie close together are fetched by one read.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/status.h"
#include "server/storage/log.h"
#include "server/storage/segments/entry_table.h"
#include "server/storage/segments/old_segment.h"
#include "server/storage/segments/segment_file.h"

namespace kvd::storage {

// All that is needed to read `range` without the log's lock.
struct EntrySource {
  EntryRange range;
  SegmentNumber segment = 0;

  // A recent segment has `file` and `slots`, and an old one has `old`.
  std::shared_ptr<SegmentFile> file = nullptr;
  std::vector<Slot> slots = {};
  OldSegment old = {};

  [[nodiscard]] bool is_old() const { return file == nullptr; }
};

// The result of a read of the log: at least one entry, then as many as fit `max_bytes` of payload.
struct EntryPage {
  uint64_t max_bytes = 0;
  std::vector<LogEntry> entries = {};
  uint64_t bytes = 0;
  bool is_full = false;
};

// Adds entries to `page`. An old segment fails only with DATA_LOSS, or with UNAVAILABLE if the
// process lacks memory or file descriptors.
[[nodiscard]] Status ReadEntries(const EntrySource& source, EntryPage& page);

// The state of copying entries out of one segment.
struct CopyState {
  RebuiltTable rebuilt = {};
  int failures = 0;    // How often an old segment could not be read.
  Status damage = {};  // Why the first entry was given up.
};

// Adds a kMoved change for each entry to `body`. Damage in a recent segment is an error. In an old
// one, an entry with wrong bytes is replaced by LostEntryRecord(). An error of reading may pass, so
// it is UNAVAILABLE the first few times, and only then are the entries replaced.
[[nodiscard]] Status CopyEntries(const EntrySource& source, CopyState& state, std::string& body);

}  // namespace kvd::storage
