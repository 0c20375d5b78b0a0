// Connects the classes of this folder and of ../barrier, which share the errands and the lock
// table. It passes each errand, turn and event to the one that it concerns.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <utility>

#include "server/node/barrier/atomic_read.h"
#include "server/node/barrier/cut.h"
#include "server/node/barrier/holds.h"
#include "server/node/barrier/kept_reads.h"
#include "server/node/barrier/pauses.h"
#include "server/node/barrier/range_holds.h"
#include "server/node/barrier/range_reader.h"
#include "server/node/barrier/read_barrier.h"
#include "server/node/barrier/snapshot_marks.h"
#include "server/node/core/counts.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/shard_parts.h"
#include "server/node/transactions/coordinator.h"
#include "server/node/transactions/finish_delay.h"
#include "server/node/transactions/finisher.h"
#include "server/node/transactions/participant.h"

namespace kvd::node {

class TransactionService final : public Executor {
 public:
  TransactionService(const ShardParts& shard, WriteExecutor& writes,
                     FinishDelay::IsWatched is_watched)
      : shard_(shard), writes_(writes), delay_(shard_, std::move(is_watched)) {}

  // Serves an Errand.
  void Execute(Ticket ticket, Request& request) override;
  void OnReplicaRemoved(PartitionId partition) override;

  // Call when the LockTable and the replica's applied index have followed the entries.
  void OnApplied(const partition::Applied& applied);
  void OnOwnershipLost(PartitionId partition);

  [[nodiscard]] bool HasWork() const { return shard_.locks.HasWork() || delay_.HasWork(); }
  void Settle();

  void Advance();
  [[nodiscard]] Instant NextWakeAt() const {
    return std::min(is_idle() ? Instant::max() : tick_at_, delay_.NextWakeAt());
  }

  void AddTo(Counts& counts) const;

  [[nodiscard]] const ShardParts& shard() const { return shard_; }
  [[nodiscard]] Coordinator& coordinator() { return coordinator_; }
  [[nodiscard]] AtomicReader& reader() { return reader_; }
  [[nodiscard]] CutExecutor& cut_executor() { return cut_executor_; }
  [[nodiscard]] KeptReads& kept_reads() { return kept_reads_; }
  [[nodiscard]] Holds& holds() { return holds_; }
  [[nodiscard]] RangeHolds& range_holds() { return range_holds_; }
  [[nodiscard]] ReadBarrier& barrier() { return barrier_; }
  [[nodiscard]] RangeReader& range_reader() { return range_reader_; }

 private:
  void RefuseHopeless();
  void RefuseLatecomers();
  [[nodiscard]] bool is_idle() const { return shard_.locks.empty() && finisher_.empty(); }

  const ShardParts shard_;
  WriteExecutor& writes_;
  FinishDelay delay_;
  Participant participant_{shard_, writes_, delay_};
  Finisher finisher_{shard_};
  SnapshotMarks marks_{shard_};
  Holds holds_{shard_, marks_};
  KeptReads kept_reads_{shard_};
  Pauses pauses_{shard_};
  RangeHolds range_holds_{shard_, marks_};
  ReadBarrier barrier_{shard_};
  RangeReader range_reader_{shard_, barrier_};
  Coordinator coordinator_{shard_, finisher_, writes_, barrier_, pauses_};
  AtomicReader reader_{shard_, barrier_};
  CutExecutor cut_executor_{shard_, barrier_};
  Instant tick_at_ = shard_.context.now;
};

}  // namespace kvd::node
