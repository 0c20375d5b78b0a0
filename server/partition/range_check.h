// A transaction's condition on all keys of a range.
//
// The keys of a partition are summed up by their number and their highest version. Equal digests
// mean equal keys: every put raises the highest version, and without a put a deletion lowers the
// number.
//
// A check may instead compare small keys that expire by their values, so that it does not fail each
// time a session renews one. These keys add a hash of their name and value to the digest, and their
// versions do not count.
//
// Pure values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "common/clock.h"
#include "common/key_range.h"
#include "common/types.h"

namespace kvd::partition {

// Whether a check that compares values does so for this key. The size is that of `if_value`.
[[nodiscard]] constexpr bool IsComparedByValue(UnixMillis expires_at, uint64_t value_bytes,
                                               bool has_parts) {
  return expires_at != 0 && value_bytes <= 4096 && !has_parts;
}

struct RangeDigest {
  uint32_t keys = 0;
  Version highest = 0;
  uint64_t values = 0;  // The sum of the hashes of the keys that are compared by value.

  void Add(Version version) { *this = {keys + 1, std::max(highest, version), values}; }
  void AddHash(uint64_t hash) { *this = {keys + 1, highest, values + hash}; }

  friend bool operator==(const RangeDigest&, const RangeDigest&) = default;
};

struct RangeCheck {
  KeyRange range;
  std::map<PartitionId, RangeDigest> expected = {};  // Of the partitions that have keys in it.
  uint64_t cluster = 0;  // A hash of the id of the cluster in which they were read; 0: any.
  bool compares_values = false;

  [[nodiscard]] uint64_t keys() const {
    uint64_t keys = 0;
    for (const auto& [partition, digest] : expected) keys += digest.keys;
    return keys;
  }

  friend bool operator==(const RangeCheck&, const RangeCheck&) = default;
};

// Mismatch::actual if a range check has failed. Its key is then the start of the range.
inline constexpr Version kRangeChanged = ~Version{0};

}  // namespace kvd::partition
