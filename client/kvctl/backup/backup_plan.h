// Decides how a backup divides its partitions into streams, and estimates how long it takes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"

namespace kvd::kvctl {

// For --rate, each key counts as this many extra bytes. A value that is not sent counts as its size
// divided by kUnsentValueDivisor, because the node must still read it.
inline constexpr uint64_t kCostOfKey = 64;
inline constexpr uint64_t kUnsentValueDivisor = 16;

inline constexpr size_t kMaxBackupStreams = 8;  // Bounds the memory of kvctl.

// Returns the partitions of each stream: those of one owner, unless there are more owners than
// streams. `owners` has a number for the owner of each partition. `rate` is in bytes per second;
// 0: no limit.
[[nodiscard]] std::vector<std::vector<uint32_t>> PlanBackupStreams(
    const std::vector<uint32_t>& owners, uint64_t rate);

// Returns a warning if a backup of all keys at `rate` would outlast its cut, by the sizes that the
// nodes report. With `has_base`, no value is assumed to have changed.
[[nodiscard]] std::optional<std::string> WhyRateIsTooLow(const client::ClusterStatus& cluster,
                                                         uint64_t rate, bool has_base);

}  // namespace kvd::kvctl
