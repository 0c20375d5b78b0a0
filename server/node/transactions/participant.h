// An owner's part in the transactions that use its keys: it prepares and finishes them, and asks
// their homes about intents that stay.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/btree_map.h"
#include "server/node/requests/shard_parts.h"
#include "server/node/requests/write_executor.h"
#include "server/node/transactions/finish_delay.h"

namespace kvd::node {

class Participant {
 public:
  // Limits of the intents of one partition, including those that wait to be made.
  static constexpr size_t kMaxIntents = 1024;
  static constexpr uint64_t kMaxIntentBytes = uint64_t{16} << 20U;

  Participant(const ShardParts& shard, WriteExecutor& writes, FinishDelay& delay)
      : shard_(shard), writes_(writes), delay_(delay) {}

  // REQUIRES, for both: the request is such an errand, and this node reigns over its partition.
  void OnPrepare(Ticket ticket, Request& request);
  void OnFinish(Ticket ticket, const Request& request);

  void OnTurn(Ticket ticket);
  void OnApplied(const partition::Applied& applied);
  void OnOwnershipLost(PartitionId partition);

  void AskHome(const Ask& question);

 private:
  [[nodiscard]] std::optional<Refusal> RefuseMore(const Errand& errand) const;
  void Enqueue(Ticket ticket, Index blocked_by);
  // Returns false if the partition takes no entry now. The errand then waits to be routed again.
  bool Propose(Ticket ticket, partition::Phase phase, partition::Mutation mutation);
  void OnOutcome(Ticket ticket, const partition::Outcome& outcome);

  // Refuses the waiting Prepares of the attempt. Returns whether another one is in the log.
  [[nodiscard]] bool Withdraw(PartitionId partition, const Attempt& attempt);

  const ShardParts& shard_;
  WriteExecutor& writes_;
  FinishDelay& delay_;
  absl::btree_map<std::pair<PartitionId, Index>, Ticket> proposed_;  // All of the present term.
};

}  // namespace kvd::node
