// Which of a node's shards holds a partition. The node and its store divide partitions alike.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>

#include "common/types.h"

namespace kvd {

[[nodiscard]] constexpr uint32_t ShardOfPartition(PartitionId partition, uint32_t shards) {
  return shards == 1 || partition == PartitionOf(kSystemGroup) ? 0 : partition.value % shards;
}

}  // namespace kvd
