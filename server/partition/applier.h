// The key-value state machine. It turns the committed entries of one partition, in log order, into
// changes of the store and into outcomes. The same entries on the same state give the same changes
// and outcomes on every replica. Nothing else is consulted: no clock, no setting, and no memory
// that is not part of the partition's state.
//
// Pure but for the store. Threading: confined to the thread that applies.
#pragma once

#include <span>
#include <utility>
#include <variant>
#include <vector>

#include <optional>
#include "common/status.h"
#include "common/types.h"
#include "server/partition/event_batch.h"
#include "server/partition/expiry_index.h"
#include "server/partition/history.h"
#include "server/partition/key_space.h"
#include "server/partition/outcome.h"
#include "server/partition/parts/ledger.h"
#include "server/partition/removals.h"
#include "server/partition/sessions.h"
#include "server/partition/transactions.h"
#include "server/storage/log.h"
#include "server/storage/store.h"

namespace kvd::partition {

// An entry at which each replica keeps its state.
using Checkpoint = std::variant<Mark, SnapshotMark, Check>;

class Applier {
 public:
  // The log entry of a touch or a patch is tiny, but it rewrites the whole value. Apply() stops
  // early once they have rewritten this many bytes.
  static constexpr uint64_t kEnoughTouchedBytes = uint64_t{4} << 20U;

  // `applied`: the partition's record in the store, or a default one if it was never applied.
  // `sessions`, `open`, `history` and `ledger`: what is stored with that record.
  Applier(PartitionId partition, storage::AppliedRecord applied, Sessions sessions = Sessions(),
          Transactions open = {}, SharedHistory history = nullptr, PartLedger ledger = {});

  // Adds the effects of `entries` and the new applied record to `batch`, and returns one outcome
  // per entry. The caller writes `batch` before the next call and before it reveals an outcome. An
  // undecodable entry stops the replica: the call fails with DATA_LOSS or FAILED_PRECONDITION and
  // adds nothing, and the applier must not be used again. REQUIRES: `entries` follow the last
  // applied entry without a gap.
  //
  // Stops early, with fewer outcomes, once it has touched kEnoughTouchedBytes or applied a
  // Checkpoint. Adds each change of a key to `events`, unless that is null.
  [[nodiscard]] StatusOr<std::vector<Outcome>> Apply(std::span<const storage::LogEntry> entries,
                                                     const storage::Store& store,
                                                     storage::StoreBatch& batch,
                                                     const AfterExpiredKey& after_key = {},
                                                     EventBatch::Builder* events = nullptr);

  // The keys that the last Apply() has removed. See KeySpace::TakeRemoved().
  [[nodiscard]] std::vector<storage::RemovedKey> TakeRemoved() { return std::move(removed_); }

  // Deletes some of the trash, and finds expired keys (ExpiryIndex::Sweep()). The key of an expired
  // draft is among them, because any further entry ends that draft.
  [[nodiscard]] StatusOr<Swept> Sweep(const SweepJob& job, storage::Store& store,
                                      const AfterExpiredKey& after_key);

  // No sweep is needed before this time.
  [[nodiscard]] UnixMillis next_due() const;

  // An index after which no entry has tried to write. If two calls return the same one, readers saw
  // the same keys at both. nullopt while a key is locked or may have expired. It is no part of the
  // replicated state.
  [[nodiscard]] std::optional<Index> UnchangedSince() const;

  [[nodiscard]] const storage::AppliedRecord& applied() const { return applied_; }
  [[nodiscard]] const Sessions& sessions() const { return sessions_; }
  [[nodiscard]] const ExpiryIndex& expiry_index() const { return index_; }

  [[nodiscard]] const PartLedger& ledger() const { return ledger_; }
  [[nodiscard]] const Transactions& transactions() const { return open_; }
  [[nodiscard]] const SharedHistory& history() const { return history_; }

  // Of the last Apply(): its counts, whether it changed transactions(), and the Checkpoint that
  // ended it.
  [[nodiscard]] const RunCounts& counts() const { return counts_; }
  [[nodiscard]] bool has_changed_transactions() const { return has_changed_transactions_; }
  [[nodiscard]] const std::optional<Checkpoint>& checkpoint() const { return checkpoint_; }

 private:
  [[nodiscard]] Status EmptySomeTrash(storage::Store& store);

  const PartitionId partition_;
  storage::AppliedRecord applied_;
  Index no_writes_after_ = applied_.index;
  Sessions sessions_;
  ExpiryIndex index_;
  RemovalWriter removals_;
  Transactions open_;
  SharedHistory history_;
  PartLedger ledger_;
  RunCounts counts_;
  std::vector<storage::RemovedKey> removed_;
  bool has_changed_transactions_ = false;
  std::optional<Checkpoint> checkpoint_;
};

}  // namespace kvd::partition
