// Finds in the log which parts of a key have changed between two of its versions.
//
// A version is the index of its entry, and an edit names the version before it. The search follows
// that chain backwards. So it reads no entries of other keys, and the log need only reach back to
// the first change, however old the earlier version is.
//
// Pure but for reading the log. Threading: any thread that may wait for the disk.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/parts.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/log.h"

namespace kvd::partition {

inline constexpr size_t kMaxChangedParts = size_t{1} << 18U;

struct VersionSpan {
  PartitionId partition = {};
  std::string key = {};
  Version since = 0;
  Version until = 0;

  friend bool operator==(const VersionSpan&, const VersionSpan&) = default;
};

// Returns the numbers in ascending order, possibly with some of unchanged parts. nullopt if the
// parts were replaced, if too many have changed, or if the log is too short, too long or damaged.
// Its entries up to `snapshot_index` do not count.
// REQUIRES: the key has parts at `until`, which is applied.
[[nodiscard]] StatusOr<std::optional<std::vector<PartNumber>>> FindChangedParts(
    const storage::Log& log, Index snapshot_index, const VersionSpan& span,
    const std::function<void()>& between_steps);

}  // namespace kvd::partition
