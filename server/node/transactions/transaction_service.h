// Connects the classes of this folder, and passes each errand, turn and event to the one that it
// concerns. README.md explains the protocol.
//
// Pure. Threading: confined to the node.
#pragma once

#include "server/node/core/counts.h"
#include "server/node/requests/executor.h"
#include "server/node/transactions/coordinator.h"
#include "server/node/transactions/finisher.h"
#include "server/node/transactions/holds.h"
#include "server/node/transactions/moment_reader.h"
#include "server/node/transactions/participant.h"
#include "server/node/transactions/pauses.h"
#include "server/node/transactions/range_gatherer.h"
#include "server/node/transactions/range_holds.h"
#include "server/node/transactions/range_reader.h"
#include "server/node/transactions/shard_parts.h"

namespace kvd::node {

class TransactionService final : public Executor {
 public:
  TransactionService(const ShardParts& shard, WriteExecutor& writes)
      : shard_(shard), writes_(writes) {}

  // Serves an Errand.
  void Execute(Ticket ticket, Request& request) override;
  void OnReplicaRemoved(PartitionId partition) override;

  // Call when the LockTable and the replica's applied index have followed the entries.
  void OnApplied(const partition::Applied& applied);
  void OnOwnershipLost(PartitionId partition);

  [[nodiscard]] bool HasWork() const { return shard_.locks.HasWork(); }
  void Settle();

  void Advance();
  [[nodiscard]] Instant NextWakeAt() const { return is_idle() ? Instant::max() : tick_at_; }

  void AddTo(Counts& counts) const;

  [[nodiscard]] Coordinator& coordinator() { return coordinator_; }
  [[nodiscard]] MomentReader& reader() { return reader_; }
  [[nodiscard]] Holds& holds() { return holds_; }
  [[nodiscard]] RangeHolds& range_holds() { return range_holds_; }
  [[nodiscard]] RangeGatherer& range_gatherer() { return range_gatherer_; }
  [[nodiscard]] RangeReader& range_reader() { return range_reader_; }

 private:
  void RefuseHopeless();
  void RefuseLatecomers();
  [[nodiscard]] bool is_idle() const { return shard_.locks.empty() && finisher_.empty(); }

  const ShardParts shard_;
  WriteExecutor& writes_;
  Participant participant_{shard_, writes_};
  Finisher finisher_{shard_};
  Holds holds_{shard_};
  Pauses pauses_{shard_};
  RangeHolds range_holds_{shard_};
  RangeGatherer range_gatherer_{shard_};
  RangeReader range_reader_{shard_, range_gatherer_};
  Coordinator coordinator_{shard_, finisher_, writes_, range_gatherer_, pauses_};
  MomentReader reader_{shard_};
  Instant tick_at_ = shard_.context.now;
};

}  // namespace kvd::node
