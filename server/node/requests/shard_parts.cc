#include "server/node/requests/shard_parts.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "common/check.h"
#include "server/partition/command.h"

namespace kvd::node {

Request& ShardParts::RequestOf(Ticket ticket) const {
  Request* request = Find(ticket);
  KVD_CHECK(request != nullptr, fmt::format("request {} outlives its work", ticket.value));
  return *request;
}

void ShardParts::Reply(Ticket ticket, ErrandReply reply) const {
  Result result = EncodeReply(std::move(reply));
  const Request* request = Find(ticket);
  KVD_CHECK(request == nullptr || Fits(request->operation, result),
            fmt::format("a result of kind {} fits errand {}", result.index(), ticket.value));
  router.Finish(ticket, std::move(result));
}

void ShardParts::CheckReigns(PartitionId partition) const {
  KVD_CHECK(Reigns(partition),
            fmt::format("only a ready leader acts for partition {}", partition.value));
}

Term ShardParts::TermOf(PartitionId partition) const {
  const raft::Replica* replica = replicas->Find(partition);
  KVD_CHECK(replica != nullptr, fmt::format("partition {} has a replica here", partition.value));
  return replica->term();
}

Index ShardParts::Propose(PartitionId partition, partition::Phase phase,
                          partition::Mutation mutation) const {
  LocalReplica* replica = replicas->Change(partition);
  KVD_CHECK(replica != nullptr, fmt::format("partition {} has a replica here", partition.value));
  const Command entry{
      .mutation = std::move(mutation), .now = expiry.Now(partition), .phase = std::move(phase)};
  const auto proposed = replica->Propose(partition::EncodeCommand(entry), context.now);
  const auto* at = std::get_if<raft::Replica::Proposed>(&proposed);
  return at != nullptr ? at->index : 0;
}

Instant ShardParts::DeadlineOfErrands(const Request& request) const {
  constexpr Duration kMargin = std::chrono::milliseconds(10);
  return request.deadline - std::min(kMargin, request.budget / 10);
}

}  // namespace kvd::node
