// Decides which keys a restart of a watch has deleted. The library (watch_filter.h) and
// `kvctl watch` both remember the names of the keys that they have reported. A known key that a
// restart covers was deleted, unless a put of it follows in the same update.
//
// Pure. Threading: no shared state.
#pragma once

#include <algorithm>
#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/error.h"
#include "client/watch.h"
#include "common/types.h"

namespace kvd::client {

// A watch remembers names up to this size, as counted by BytesOfKnownKey().
inline constexpr size_t kMaxKnownKeyBytes = size_t{4} << 20U;

[[nodiscard]] inline size_t BytesOfKnownKey(std::string_view key) {
  return 16 + key.size();
}

// In a set or map with this key, the entries that a restart covers are adjacent.
using PartitionAndKey = std::pair<PartitionId, std::string>;

// Returns the entries of such a set or map that `restart` covers, as a pair of iterators.
template <typename Sorted>
[[nodiscard]] auto CoveredBy(const WatchEvent& restart, Sorted& keys) {
  const PartitionAndKey end =
      restart.end.empty() ? PartitionAndKey(PartitionId{restart.partition.value + 1}, "")
                          : PartitionAndKey(restart.partition, std::max(restart.key, restart.end));
  return std::pair(keys.lower_bound({restart.partition, restart.key}), keys.lower_bound(end));
}

// Returns the event for a key that was found absent. The version of its deletion is not known.
[[nodiscard]] WatchEvent DeletionAt(PartitionId partition, std::string key);

// Returns the deletions that replace `restart`. `covered` are the known keys that it covers, and
// `following` is the rest of its update.
[[nodiscard]] std::vector<WatchEvent> DeletionsOf(const WatchEvent& restart,
                                                  std::set<std::string> covered,
                                                  std::span<const WatchEvent> following);

// Returns the HISTORY_LOST for a restart whose keys are not all known. `advice` tells the user how
// to go on.
[[nodiscard]] Error UnknownDeletions(const WatchEvent& restart, std::string_view advice);

// Returns the HISTORY_LOST of a strict watch for an event that may stand for several changes.
[[nodiscard]] Error MergedChanges(const WatchEvent& event);

}  // namespace kvd::client
