#include "server/node/transactions/shard_parts.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "server/partition/command.h"

namespace kvd::node {

Index ShardParts::Propose(PartitionId partition, partition::Phase phase,
                          partition::Mutation mutation) const {
  const Command entry{
      .mutation = std::move(mutation), .now = expiry.Now(partition), .phase = std::move(phase)};
  const auto proposed =
      replicas->Change(partition)->Propose(partition::EncodeCommand(entry), context.now);
  const auto* at = std::get_if<raft::Replica::Proposed>(&proposed);
  return at != nullptr ? at->index : 0;
}

Instant ShardParts::DeadlineOfErrands(const Request& request) const {
  constexpr Duration kMargin = std::chrono::milliseconds(10);
  return request.deadline - std::min(kMargin, request.budget / 10);
}

}  // namespace kvd::node
