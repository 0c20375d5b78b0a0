// Gives lower bounds of the commit indexes of all partitions, whichever shard holds them. A read
// that is to show one state notes its bounds before any shard asks for read indexes, and then
// proves that its keys have not changed since (partition/reads/read_bound.h).
//
// Any committed index is a valid bound. An older one only makes the proof fail more often.
//
// Pure, except that it reads what the appliers of all shards publish. Threading: confined to the
// node.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/partition_shard.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/partition/reads/read_bound.h"
#include "server/storage/recent_changes.h"

namespace kvd::node {

class ReadBounds {
 public:
  // `shards`: see NodeOptions::recent_changes.
  explicit ReadBounds(std::vector<std::shared_ptr<const storage::ShardChanges>> shards)
      : shards_(std::move(shards)) {}

  // The last entry that this node's replica has applied; nullopt if the node has no replica.
  [[nodiscard]] std::optional<Index> OfReplica(PartitionId partition) const {
    const storage::RecentChanges* changes = Find(partition);
    return changes != nullptr ? changes->committed() : std::nullopt;
  }

  // Whether the node has replicas of all the cluster's `partitions`.
  [[nodiscard]] bool HasAllReplicas(uint32_t partitions) const;

  // Remembers indexes that other nodes have applied. Their terms do not matter.
  void Learn(std::span<const Commit> commits);

  // The best known bound of each partition, by its number. It is 0 if none is known.
  [[nodiscard]] std::vector<Index> OfAll(uint32_t partitions) const;

  // The tests for a read of this node's replica. Any node may have noted the bound `index`.
  [[nodiscard]] partition::ReadBound At(PartitionId partition, Index index) const;

 private:
  [[nodiscard]] const storage::RecentChanges* Find(PartitionId partition) const {
    if (shards_.empty()) return nullptr;
    const auto count = static_cast<uint32_t>(shards_.size());
    return shards_[ShardOfPartition(partition, count)]->Find(partition);
  }

  const std::vector<std::shared_ptr<const storage::ShardChanges>> shards_;
  std::vector<Index> learned_;  // By the number of the partition.
};

}  // namespace kvd::node
