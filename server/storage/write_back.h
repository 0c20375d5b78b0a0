// A store in front of another one. It keeps writes in memory and passes them on later, a partition
// at a time and in the order of keys. Applied records and request ids change with every batch, and
// are passed on once. Values that were just written are found without a search.
//
// Nothing is lost that the store behind it would keep: the log restores whatever is not flushed.
// Everything that is in memory of a partition is passed on as one batch, so that its record and its
// data stay consistent. Batches of several partitions are divided.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/hash/hash.h"
#include "absl/synchronization/mutex.h"
#include "server/storage/store.h"

namespace kvd::storage {

class WriteBackStore final : public Store {
 public:
  // Keeps up to about `max_bytes` in memory. `behind` must outlive this, and everybody else must
  // leave it alone.
  WriteBackStore(Store& behind, uint64_t max_bytes) : behind_(behind), max_bytes_(max_bytes) {}

  [[nodiscard]] Status Write(StoreBatch batch) override ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::optional<StoredHead>> Head(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::optional<KnownValue> Peek(PartitionId partition, Generation generation,
                                               std::string_view key) const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::vector<StoredKey>> Scan(PartitionId partition, Generation generation,
                                                      std::string_view from,
                                                      size_t max_keys) const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::vector<StoredSession>> ScanSessions(
      PartitionId partition, Generation generation, uint64_t from,
      size_t max_sessions) const override ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::unique_ptr<PartitionSnapshot>> OpenSnapshot(
      PartitionId partition) const override ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::vector<DueKey>> ScanDue(PartitionId partition, Generation generation,
                                                      const DueKey& from, UnixMillis through,
                                                      size_t max_entries) const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::unique_ptr<RangeReader> OpenRange(PartitionId partition,
                                                       const RangeOptions& options) const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::vector<PartitionId>> Partitions() const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] StatusOr<std::optional<AppliedRecord>> Applied(PartitionId partition,
                                                               Tier tier) const override
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Status Flush() override ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] uint64_t disk_bytes() const override { return behind_.disk_bytes(); }

  // Of keys and values put since the start: what the disk would have to write if it wrote each of
  // them once.
  [[nodiscard]] uint64_t put_bytes() const { return put_bytes_.load(std::memory_order_relaxed); }

 private:
  // A key and its generation, as it is kept or as it is looked for.
  using ValueKey = std::pair<Generation, std::string>;
  using ValueName = std::pair<Generation, std::string_view>;
  struct HashOfKey {
    using is_transparent = void;
    size_t operator()(const ValueName& name) const { return absl::HashOf(name); }
    size_t operator()(const ValueKey& key) const { return (*this)(ValueName(key)); }
  };
  struct SameKey {
    using is_transparent = void;
    bool operator()(const ValueName& a, const ValueName& b) const { return a == b; }
  };

  // What the store behind does not have yet of a partition; nullopt: deleted.
  struct Kept {
    absl::flat_hash_map<ValueKey, std::optional<StoredValue>, HashOfKey, SameKey> values;
    std::map<std::pair<Generation, uint64_t>, std::optional<std::string>> sessions;
    std::map<std::pair<Generation, DueKey>, bool> due;  // Whether the entry is present.
    std::optional<AppliedRecord> applied;
    uint64_t bytes = 0;
    uint64_t removed_due = 0;  // Removals from the index.
  };
  class ChangeBuffer;

  // nullptr: nothing of the key is kept here. REQUIRES: one of the two locks is held.
  [[nodiscard]] const std::optional<StoredValue>* FindKept(PartitionId partition,
                                                           Generation generation,
                                                           std::string_view key) const;
  [[nodiscard]] static StoreBatch BatchOf(PartitionId partition, Kept kept);
  [[nodiscard]] Status HandOn(PartitionId partition) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] Status HandOnAll() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Status MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CountPuts(const StoreBatch& batch);

  Store& behind_;
  const uint64_t max_bytes_;
  std::atomic<uint64_t> put_bytes_ = 0;
  mutable absl::Mutex mu_;  // Held while a partition is handed on, which may wait for the disk.
  mutable absl::Mutex peek_mu_ ABSL_ACQUIRED_AFTER(mu_);  // Never held that long.
  mutable std::map<PartitionId, Kept> kept_;  // Changed under both locks, read under either.
  mutable std::optional<PartitionId> handing_on_ ABSL_GUARDED_BY(peek_mu_);
  mutable uint64_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  PartitionId last_ ABSL_GUARDED_BY(mu_);  // Who made room last: the next one is next.
};

}  // namespace kvd::storage
