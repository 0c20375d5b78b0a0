// A node may be divided into shards. Each shard is a separate Node with its own thread, holds every
// count-th partition, and shares no state. Shard 0 owns what exists once per node (founding,
// membership and the system group) and informs the other shards. This file routes incoming messages
// to shards.
//
// The id of a forward or snapshot stream, modulo the shard count, is the shard that issued the id.
// Responses are routed by it.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>

#include "common/partition_shard.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/topology/reports.h"

namespace kvd::node {

inline constexpr uint32_t kFirstShard = 0;
inline constexpr uint32_t kMaxShards = 64;

[[nodiscard]] inline uint32_t ShardOf(PartitionId partition, uint32_t count) {
  return ShardOfPartition(partition, count);
}
[[nodiscard]] inline uint32_t ShardOf(GroupId group, uint32_t count) {
  return ShardOf(PartitionOf(group), count);
}
[[nodiscard]] inline uint32_t ShardOfNumber(uint64_t number, uint32_t count) {
  return static_cast<uint32_t>(number % count);
}

// The shard that gathers the node's scan with the number `sequence`. Shards take turns with pages
// that fit their share of kMaxGatheredEntries. The first shard gathers the others, and backups.
[[nodiscard]] uint32_t ShardOfScan(const Scan& scan, uint64_t sequence, uint32_t count,
                                   uint32_t partitions);

// Splits a received frame among this node's `count` shards. A heartbeat goes to the shard with the
// same index as the sending shard, and to shard 0, which reports the state of peers. If the sender
// has another shard count, all shards get it.
[[nodiscard]] std::map<uint32_t, Frame> Split(Frame frame, uint32_t count);

}  // namespace kvd::node
