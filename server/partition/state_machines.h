// The state machines of all partitions of one shard. All shards of a node share one store. It
// applies committed entries, reads, and creates and installs snapshots.
//
// It has no thread, clock or disk of its own. The daemon runs it on RocksDB, and the simulator on
// stores in memory.
//
// A partition *halts* if damage keeps it from being loaded, or from applying an entry. It then
// applies nothing and cannot be read, until a snapshot replaces it or it is dropped.
//
// Threading: confined to the applier thread, except FlushData(), gate(), changes() and store().
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <memory>
#include "common/lookup_map.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/applier.h"
#include "server/partition/snapshot.h"
#include "server/storage/log.h"
#include "server/storage/read_gate.h"
#include "server/storage/recent_changes.h"
#include "server/storage/store.h"

namespace kvd::partition {

// Committed entries of one partition, in order.
struct ApplyJob {
  PartitionId partition;
  std::vector<storage::LogEntry> entries;
  // For a new partition, the index after which its log begins. It becomes the initial applied index
  // and the initial Sessions::floor().
  Index first_index = 0;
  bool is_watched = false;  // Applied::events is wanted.
};

// A partition's part of a cut: its state at a Mark.
struct CutState {
  uint64_t cut = 0;
  std::shared_ptr<const storage::PartitionSnapshot> snapshot;
  std::optional<Index> unchanged_since = {};  // See Applier::UnchangedSince().
};

// A partition's part of a replicated snapshot of ranges: its state at a SnapshotMark.
struct MarkedState {
  uint64_t id = 0;
  std::shared_ptr<const storage::PartitionSnapshot> snapshot;
};

// A partition's state at a Check.
struct CheckedState {
  uint64_t id = 0;
  std::shared_ptr<const storage::PartitionSnapshot> snapshot;
};

struct Applied {
  PartitionId partition;
  std::vector<Outcome> outcomes;
  uint64_t keys = 0;   // Keys in the partition afterwards; see storage::SizeEstimate.
  uint64_t bytes = 0;  // The size of these keys, their values and their parts.
  UnixMillis time = 0;
  UnixMillis next_due = kNothingDue;  // No sweep is needed before this time.
  uint64_t expired = 0;               // See RunCounts for `expired`, `touched_bytes` and `filed`.
  uint64_t touched_bytes = 0;
  uint64_t filed = 0;

  // The changes of keys, in order; nullopt unless a job was watched, or if they are too large.
  std::optional<EventBatch> events = {};

  SharedTransactions transactions = {};  // The open ones afterwards; null if they did not change.
  SharedHistory history = {};            // The reigns afterwards; null if none began.
  std::vector<CutState> cuts = {};       // One for each Mark.
  std::vector<CheckedState> checks = {};
  std::vector<MarkedState> snapshots = {};  // One for each SnapshotMark.

  // If not OK, the partition has halted, and all other fields but `partition` mean nothing.
  Status damage = {};
};

// Sums over partitions that have not halted.
struct StateTotals {
  uint64_t partitions = 0;
  uint64_t bytes = 0;          // Of keys, values and parts.
  uint64_t session_bytes = 0;  // Approximate memory used by the recorded outcomes of requests.
  PartCounts parts = {};

  void operator+=(const StateTotals& other);
  [[nodiscard]] uint64_t average_bytes() const { return partitions == 0 ? 0 : bytes / partitions; }
};

class StateMachines {
 public:
  // `forget_after`: see Sessions::set_forget_after(). `draft_ms`: see PartLedger.
  explicit StateMachines(storage::Store& store, Index forget_after = Sessions::kForgetAfter,
                         uint64_t draft_ms = Draft::kLifetimeMs)
      : store_(store), forget_after_(forget_after), draft_ms_(draft_ms) {}

  // Open() loads every partition of the store, and must be called once, first. Entries above the
  // applied index stay in the log until Raft commits them (see recovery/load_replica.h). `extents`
  // come from the log. Leftover data of removed replicas is dropped. DATA_LOSS if a partition has
  // data but no log. Partitions for which `is_foreign` holds are left to other shards.
  [[nodiscard]] Status Open(std::span<const storage::GroupExtent> extents,
                            const std::function<bool(PartitionId)>& is_foreign = {});

  // Applies the entries with one store batch per partition, or several if they touch large values.
  // Skips partitions that have halted before. After an error the node must stop.
  [[nodiscard]] StatusOr<std::vector<Applied>> Apply(std::span<const ApplyJob> jobs,
                                                     const AfterExpiredKey& after_key = {});

  // See Applier::Sweep(). Changes nothing but the expiry index and the trash.
  [[nodiscard]] StatusOr<Swept> Sweep(const SweepJob& job, const AfterExpiredKey& after_key = {});

  // The value of `key` as applied so far, expired or not; nullopt if none is stored.
  [[nodiscard]] StatusOr<std::optional<storage::StoredValue>> Read(PartitionId partition,
                                                                   std::string_view key) const;

  // Says when other threads may look up keys in store(). Threading: thread-safe.
  [[nodiscard]] const storage::ReadGate& gate() const { return gate_; }

  // What the replicas have applied lately. Threading: thread-safe.
  [[nodiscard]] std::shared_ptr<const storage::ShardChanges> changes() const { return changes_; }

  // The underlying store, for scans by ReadPage() (scan_read.h). Threading: thread-safe.
  [[nodiscard]] const storage::Store& store() const { return store_; }

  // The partition's applied record; a default record if the partition was never applied.
  [[nodiscard]] const storage::AppliedRecord& applied(PartitionId partition) const;

  struct Halt {
    Status damage;
    std::optional<storage::AppliedRecord> applied;  // nullopt if it is unreadable too.
    storage::Generation generation = 0;             // Without `applied`, an upper bound.
  };
  // nullptr unless the partition has halted.
  [[nodiscard]] const Halt* halt(PartitionId partition) const;

  // nullptr if the partition was never applied, or has halted.
  [[nodiscard]] const ExpiryIndex* expiry_index(PartitionId partition) const;
  [[nodiscard]] const PartLedger* ledger(PartitionId partition) const;

  // The partition's open transactions; null if it has never taken part in one.
  [[nodiscard]] SharedTransactions transactions(PartitionId partition) const;

  // The partition's reigns; null if it has none.
  [[nodiscard]] SharedHistory history(PartitionId partition) const;

  [[nodiscard]] StateTotals totals() const;

  // Start sending or receiving a snapshot. The partition can still be applied and read meanwhile. A
  // partition may receive only one snapshot at a time.
  [[nodiscard]] StatusOr<SnapshotReader> ReadSnapshot(PartitionId partition) const;
  [[nodiscard]] StatusOr<SnapshotWriter> WriteSnapshot(PartitionId partition) const;

  // Installs the snapshot `received` (see SnapshotWriter::received()) and drops the old state. The
  // caller resets the log after a later FlushData(); LoadReplica() recovers from a crash in
  // between. Fails with FAILED_PRECONDITION, changing nothing, if the partition is already applied
  // that far or has changed its generation, and with DATA_LOSS if it meets damage. After any
  // other error the node must stop.
  [[nodiscard]] Status SwitchTo(PartitionId partition, const storage::AppliedRecord& received);

  // Deletes all data of a partition, after the log has recorded the removal of its replica. Call
  // FlushData() before creating a new replica of it. No-op for a partition that was never applied.
  [[nodiscard]] Status Drop(PartitionId partition);

  // A hash of the partition's state, with the sample of its size; see DigestOf() in snapshot.h.
  [[nodiscard]] StatusOr<uint64_t> Digest(PartitionId partition) const;

  // Makes everything applied before the call durable. Slow; applying may continue meanwhile.
  // Threading: thread-safe.
  [[nodiscard]] Status FlushData() { return store_.Flush(); }

  // Flushed() returns how far the log of each partition may be truncated, given the flushed data.
  // It omits a partition that has just installed a snapshot, because that log must be reset first,
  // and one that has halted or whose record is damaged.
  struct Truncation {
    PartitionId partition;
    Index through = 0;
  };
  [[nodiscard]] StatusOr<std::vector<Truncation>> Flushed() const;

 private:
  [[nodiscard]] Status OpenOne(const storage::GroupExtent& log);
  [[nodiscard]] storage::Generation GenerationOf(PartitionId partition) const;
  Applier& Start(PartitionId partition, Applier&& applier);
  void Stop(PartitionId partition);
  [[nodiscard]] Applier& ApplierOf(const ApplyJob& job);
  [[nodiscard]] StatusOr<Applier> Load(PartitionId partition,
                                       const storage::AppliedRecord& record) const;
  [[nodiscard]] Applier NewApplier(PartitionId partition, storage::AppliedRecord record,
                                   Sessions sessions, Transactions open, SharedHistory history,
                                   PartLedger ledger = {}) const;

  storage::Store& store_;
  const Index forget_after_;
  const uint64_t draft_ms_;
  LookupMap<PartitionId, Applier> appliers_;
  std::map<PartitionId, Halt> halted_;
  storage::ReadGate gate_;  // Open for the partitions of `appliers_`.
  std::shared_ptr<storage::ShardChanges> changes_ = std::make_shared<storage::ShardChanges>();
};

}  // namespace kvd::partition
