// The hash that places keys, and the checksum of records. Both are XXH3-64 with seed 0. Stored data
// and clients depend on this choice, so golden vectors test it.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/types.h"

namespace kvd {

[[nodiscard]] uint64_t Hash64(std::string_view bytes);

// Equals Hash64(), and is faster for inputs that may be long.
[[nodiscard]] uint64_t Checksum64(std::string_view bytes);

// The low 32 bits of Hash64(), enough to detect damage in one record.
[[nodiscard]] uint32_t Checksum32(std::string_view bytes);

// The checksum of `first` followed by `second`. Long inputs are not copied.
[[nodiscard]] uint32_t Checksum32(std::string_view first, std::string_view second);

// Returns the top log2(partitions) bits of the key's hash, so each partition is a contiguous range
// of hashes. REQUIRES: `partitions` is a power of two, at least 1.
[[nodiscard]] PartitionId PartitionOf(std::string_view key, uint32_t partitions);

}  // namespace kvd
