// The store in memory, for tests and the simulator. It makes the same promises as the one on disk,
// and its disk can lose what was not flushed, fail, and return damaged data. Deterministic.
//
// Threading: as Store.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/status.h"
#include "server/storage/store.h"

namespace kvd::storage {

class MemoryStore : public Store {
 public:
  MemoryStore() = default;

  [[nodiscard]] Status Write(StoreBatch batch) override;
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override;
  [[nodiscard]] std::optional<KnownValue> Peek(PartitionId partition, Generation generation,
                                               std::string_view key) const override;
  [[nodiscard]] StatusOr<std::vector<StoredKey>> Scan(PartitionId partition, Generation generation,
                                                      std::string_view from,
                                                      size_t max_keys) const override;
  [[nodiscard]] StatusOr<std::vector<StoredSession>> ScanSessions(
      PartitionId partition, Generation generation, uint64_t from,
      size_t max_sessions) const override;
  [[nodiscard]] StatusOr<std::unique_ptr<PartitionSnapshot>> OpenSnapshot(
      PartitionId partition) const override;
  [[nodiscard]] StatusOr<std::vector<DueKey>> ScanDue(PartitionId partition, Generation generation,
                                                      const DueKey& from, UnixMillis through,
                                                      size_t max_entries) const override;
  [[nodiscard]] StatusOr<std::unique_ptr<RangeReader>> OpenRange(
      PartitionId partition, const KeyRange& range) const override;
  [[nodiscard]] StatusOr<std::unique_ptr<IndexReader>> OpenIndex(
      std::span<const PartitionId> partitions) const override;
  [[nodiscard]] StatusOr<std::vector<PartitionId>> Partitions() const override;
  [[nodiscard]] StatusOr<std::optional<AppliedRecord>> Applied(PartitionId partition,
                                                               Tier tier) const override;
  [[nodiscard]] Status Flush() override;
  [[nodiscard]] uint64_t disk_bytes() const override;
  [[nodiscard]] bool is_slow() const override;
  [[nodiscard]] Status VerifyFiles(PartitionId partition, uint64_t run,
                                   const IsCancelled& is_cancelled) const override;

  // A slow store has nothing in memory for Peek().
  void SetSlow(bool is_slow);

  // The next Write() or Flush() answers `error`, changes nothing, and the store is unusable until
  // Crash().
  void FailNextWrite(Status error);

  // The process died and the store was opened again: usable, with the state at the last Flush() and
  // the first `surviving_batches` of those written since, which a database may have flushed by
  // itself.
  void Crash(size_t surviving_batches = 0);

  // Another disk with what is flushed on this one.
  [[nodiscard]] std::unique_ptr<MemoryStore> Copy() const;

  // The disk damages one value: reading it is DATA_LOSS from now on, until it is overwritten.
  // REQUIRES: the key exists.
  void DamageValue(PartitionId partition, Generation generation, std::string_view key);

  // Likewise for the partition's applied record.
  void DamageRecord(PartitionId partition);

  // Whether a value or the record of the partition is damaged now. VerifyFiles() also fails if the
  // damage has been overwritten.
  [[nodiscard]] bool IsDamaged(PartitionId partition) const;

  // The key index does not cover these partitions from now on.
  void SetUnindexed(std::set<PartitionId> partitions);

 private:
  class KeyIndex;
  class Range;
  class Snapshot;

  using Place = std::tuple<PartitionId, Generation, std::string>;
  using SessionPlace = std::tuple<PartitionId, Generation, uint64_t>;
  using DuePlace = std::tuple<PartitionId, Generation, DueKey>;

  struct State {
    std::map<Place, StoredValue> values;
    std::map<SessionPlace, std::string> sessions;
    std::map<SessionPlace, std::string> transactions;
    std::map<SessionPlace, std::string> notes;
    std::set<DuePlace> due;
    std::map<PartitionId, AppliedRecord> applied;
  };

  static std::vector<StoredSession> SessionsOf(const State& state, const SessionPlace& from,
                                               size_t max_sessions);
  // Of all kinds of records, [from, to).
  static void Drop(State& state, const Place& from, const Place& to);
  static void Apply(State& state, const StoreBatch& batch);

  [[nodiscard]] std::unique_ptr<Snapshot> CopyLocked(PartitionId partition) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);

  // What damage `batch` undoes, by overwriting.
  void ForgetDamageLocked(const StoreBatch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] Status TakeFailureLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] Status CheckReadableLocked(const Place& place) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  State latest_ ABSL_GUARDED_BY(mu_);
  State flushed_ ABSL_GUARDED_BY(mu_);
  std::vector<StoreBatch> unflushed_ ABSL_GUARDED_BY(mu_);  // What turns flushed_ into latest_.
  std::set<Place> damaged_ ABSL_GUARDED_BY(mu_);
  std::set<PartitionId> damaged_records_ ABSL_GUARDED_BY(mu_);
  bool was_damaged_ ABSL_GUARDED_BY(mu_) = false;
  bool is_slow_ ABSL_GUARDED_BY(mu_) = false;
  std::set<PartitionId> unindexed_ ABSL_GUARDED_BY(mu_);
  std::optional<Status> next_failure_ ABSL_GUARDED_BY(mu_);
  Status failed_ ABSL_GUARDED_BY(mu_);  // OK while usable.
};

}  // namespace kvd::storage
