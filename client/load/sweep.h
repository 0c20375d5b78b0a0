// Prepares and cleans up a benchmark. Fill() creates the records that are missing, and Clean()
// deletes all records. Both work on many records concurrently.
//
// Threading: both functions block the calling thread until they are done.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "client/error.h"
#include "client/load/records.h"
#include "client/pipeline.h"

namespace kvd::load {

struct Swept {
  uint64_t looked_at = 0;                // Records processed successfully.
  uint64_t changed = 0;                  // Records that had to be written or deleted.
  std::optional<client::Error> error{};  // The first error, which ended the sweep.
};

// Receives the progress several times a second. Return false to stop early.
using Watch = std::function<bool(const Swept& so_far)>;

// Ensures that records 0 to `count` - 1 exist with values of the right size. Records that already
// do are not rewritten.
[[nodiscard]] Swept Fill(client::Pipeline& pipeline, const RecordFormat& format, uint64_t count,
                         const Watch& watch);

// Deletes records 0 to `count` - 1, and then later records until 1000 in a row are absent.
[[nodiscard]] Swept Clean(client::Pipeline& pipeline, const RecordFormat& format, uint64_t count,
                          const Watch& watch);

}  // namespace kvd::load
