// Serves a client's atomic read of named keys. A ReadBarrier locks the keys, and each owner returns
// its values with the lock. If they do not fit one response, a PieceReader may take over.
// A read that reserves ranges also locks their turn keys, see range_turn.h.
//
// Pure. Threading: confined to the node.
#pragma once

#include "server/node/barrier/piece_reader.h"
#include "server/node/barrier/read_barrier.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class AtomicReader final : public Executor {
 public:
  AtomicReader(const ShardParts& shard, ReadBarrier& barrier) : shard_(shard), barrier_(barrier) {}

  void Execute(Ticket ticket, Request& request) override;

 private:
  const ShardParts& shard_;
  ReadBarrier& barrier_;
  PieceReader pieces_{shard_, barrier_};
};

}  // namespace kvd::node
