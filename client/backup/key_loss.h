// Finds a mass deletion in the key counts of a series of backups, and pins the backups before it.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "client/backup/folder.h"
#include "common/status.h"

namespace kvd::backup {

inline constexpr UnixMillis kMillisPerHour = 3'600'000;
inline constexpr UnixMillis kMillisPerDay = 24 * kMillisPerHour;

// Among fewer keys, the loss of a large share is too common to mean much.
inline constexpr uint64_t kKeysWorthAPin = 100;

struct KeyCount {
  ManifestId id{};
  uint64_t keys = 0;
  UnixMillis started_at = 0;
};

// The backups of one series without the renamed ones, the latest last. It is never empty.
using KeyHistory = std::span<const KeyCount>;

// Goes back from the latest backup while each has lost over a hundredth of its predecessor's keys.
[[nodiscard]] const KeyCount& StartOfFall(KeyHistory history);

// The backups that a loss of the latest one is measured against. The first is the fullest of the
// day before `now`, or since the keys last doubled. The start of the fall follows if it is another.
[[nodiscard]] std::vector<KeyCount> HighWaterMarks(KeyHistory history, UnixMillis now);

// Pins until `end`, and returns, the marks that the latest backup is the first to halve, or all if
// it halves its predecessor. A loss that repeats within a day, as of a queue, moves the last one's
// pin, unless that loss was the day's first, or less than 90 % of its keys came back.
[[nodiscard]] StatusOr<std::vector<KeyCount>> PinIfKeysAreLost(Folder& folder, KeyHistory history,
                                                               std::vector<KeyCount> marks,
                                                               UnixMillis end);

}  // namespace kvd::backup
