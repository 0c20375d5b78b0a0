// A transaction's condition on all keys of a range.
//
// The keys of a partition are summed up by their number and their highest version. Equal digests
// mean equal keys: every put raises the highest version, and without a put a deletion lowers the
// number.
//
// Pure values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "common/key_range.h"
#include "common/types.h"

namespace kvd::partition {

struct RangeDigest {
  uint32_t keys = 0;
  Version highest = 0;

  void Add(Version version) { *this = {keys + 1, std::max(highest, version)}; }

  friend bool operator==(const RangeDigest&, const RangeDigest&) = default;
};

struct RangeCheck {
  KeyRange range;
  std::map<PartitionId, RangeDigest> expected = {};  // Of the partitions that have keys in it.
  uint64_t cluster = 0;  // A hash of the id of the cluster in which they were read; 0: any.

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
