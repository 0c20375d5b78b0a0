// Serves a backup's request for a cut. A ReadBarrier has every owner log a Mark and pause, and the
// client gets a token for the state of each partition at its Mark.
//
// Pure. Threading: confined to the node.
#pragma once

#include "server/node/barrier/read_barrier.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class CutExecutor final : public Executor {
 public:
  CutExecutor(const ShardParts& shard, ReadBarrier& barrier) : shard_(shard), barrier_(barrier) {}

  void Execute(Ticket ticket, Request& request) override;

 private:
  const ShardParts& shard_;
  ReadBarrier& barrier_;
};

}  // namespace kvd::node
