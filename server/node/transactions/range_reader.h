// Serves the snapshots of clients, and their transactions that only check ranges.
//
// Pure. Threading: confined to the node.
#pragma once

#include "server/node/requests/executor.h"
#include "server/node/transactions/range_gatherer.h"
#include "server/node/transactions/shard_parts.h"

namespace kvd::node {

class RangeReader final : public Executor {
 public:
  RangeReader(const ShardParts& shard, RangeGatherer& gatherer)
      : shard_(shard), gatherer_(gatherer) {}

  void Execute(Ticket ticket, Request& request) override;

 private:
  void Answer(Ticket ticket, RangeGatherer::Outcome outcome);

  const ShardParts& shard_;
  RangeGatherer& gatherer_;
};

}  // namespace kvd::node
