// Serves the snapshots of clients, and their transactions that only check ranges.
//
// Pure. Threading: confined to the node.
#pragma once

#include <vector>

#include "server/node/barrier/read_barrier.h"
#include "server/node/barrier/snapshot.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class RangeReader final : public Executor {
 public:
  RangeReader(const ShardParts& shard, ReadBarrier& barrier) : shard_(shard), barrier_(barrier) {}

  void Execute(Ticket ticket, Request& request) override;

 private:
  void TakeSnapshot(Ticket ticket, const RangeRead& read);
  void OnSnapshot(Ticket ticket, const SnapshotPurpose::Outcome& outcome,
                  std::vector<Index> marks = {});
  void Check(Ticket ticket, const RangeRead& read);

  const ShardParts& shard_;
  ReadBarrier& barrier_;
};

}  // namespace kvd::node
