// An owner's part in replicated snapshots. When the lock of the ranges is granted, the owner
// proposes a SnapshotMark, at which every replica keeps its state. The log keeps later writes
// behind the mark, so the lock may end before the mark commits. Only the reply to the Release
// waits.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class SnapshotMarks {
 public:
  explicit SnapshotMarks(const ShardParts& shard) : shard_(shard) {}

  // Returns the index of the mark, or nullopt if the partition takes no entry now.
  // REQUIRES: this node reigns over the partition.
  [[nodiscard]] std::optional<Index> Propose(PartitionId partition, uint64_t snapshot);

  // Answers the Release of an unbroken hold with Unbroken, once its mark is applied and a majority
  // has confirmed the owner. REQUIRES: this node reigns, and has proposed the mark in this term.
  void AnswerWhenApplied(Ticket release, Index mark);

  // Call when the replica's applied index has risen.
  void OnApplied(PartitionId partition);
  void OnOwnershipLost(PartitionId partition);

 private:
  struct Waiting {
    Ticket release;
    Term term = 0;
    Index mark = 0;
  };

  const ShardParts& shard_;
  std::map<PartitionId, std::vector<Waiting>> waiting_;
};

}  // namespace kvd::node
