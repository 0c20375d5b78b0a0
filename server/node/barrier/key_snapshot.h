// Takes a snapshot of named keys, for an atomic read that comes in pieces. It involves only the
// partitions of the keys, and reads no value while they are locked.
//
// Pure. Threading: confined to the node.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/key_range.h"
#include "server/node/barrier/snapshot.h"

namespace kvd::node {

// Returns at most kMaxRanges ascending ranges that contain all the keys. If there are more keys
// than that, neighbours with long common prefixes share a range, so that few other keys are in it.
// REQUIRES: the keys are distinct, and there is at least one.
[[nodiscard]] std::vector<KeyRange> RangesAround(std::vector<std::string_view> keys);

// The barrier is tried until its deadline, like that of any atomic read. REQUIRES: as above.
[[nodiscard]] std::unique_ptr<ReadBarrier::Purpose> SnapshotOfKeys(
    const ShardParts& shard, std::span<const std::string> keys, SnapshotPurpose::Done done);

}  // namespace kvd::node
