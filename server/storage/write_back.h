// A store in front of another one. It keeps writes in memory and hands them on later, a partition
// at a time. Applied records and request ids change with every batch, and are handed on once. It
// also caches the values that were written or read, which are then found without a search.
//
// Nothing is lost that the store behind it would keep: the log restores whatever is not flushed.
// All changes of a partition are handed on as one batch, so that its record and its data stay
// consistent. Reads and writes wait only while that batch is copied. Batches of several partitions
// are divided.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/storage/store.h"
#include "server/storage/store_memory.h"

namespace kvd::storage {

struct CacheFigures {
  uint64_t bytes = 0;
  uint64_t hits = 0;         // Reads of values that were answered from memory,
  uint64_t misses = 0;       // or by the store behind.
  uint64_t dirty_bytes = 0;  // Of changes that are not handed on yet.
};

class WriteBackStore final : public Store {
 public:
  // `behind` must outlive this, and everybody else must leave it alone.
  WriteBackStore(Store& behind, MemoryLimits limits) : behind_(behind), memory_(limits) {}

  [[nodiscard]] Status Write(StoreBatch batch) override;
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override;
  [[nodiscard]] StatusOr<std::optional<StoredHead>> Head(PartitionId partition,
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
  [[nodiscard]] StatusOr<std::vector<PartitionId>> Partitions() const override;
  [[nodiscard]] StatusOr<std::optional<AppliedRecord>> Applied(PartitionId partition,
                                                               Tier tier) const override;
  [[nodiscard]] Status Flush() override;
  [[nodiscard]] uint64_t disk_bytes() const override { return behind_.disk_bytes(); }

  // Of keys and values put since the start: what the disk would have to write if it wrote each of
  // them once.
  [[nodiscard]] uint64_t put_bytes() const { return put_bytes_.load(std::memory_order_relaxed); }

  [[nodiscard]] CacheFigures cache_figures() const;

 private:
  [[nodiscard]] std::optional<KnownValue> FromMemory(PartitionId partition, Generation generation,
                                                     std::string_view key) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void OnMiss(PartitionId partition, Generation generation, std::string_view key,
              const std::optional<StoredValue>& value, uint64_t epoch) const;
  [[nodiscard]] Status WriteThrough(StoreBatch batch);
  [[nodiscard]] Status HandOn(PartitionId partition) const ABSL_LOCKS_EXCLUDED(behind_mu_);
  [[nodiscard]] Status HandOnAll() const;
  void CountPuts(const StoreBatch& batch);

  Store& behind_;
  std::atomic<uint64_t> put_bytes_ = 0;
  mutable std::atomic<uint64_t> hits_ = 0;
  mutable std::atomic<uint64_t> misses_ = 0;
  mutable absl::Mutex turnstile_;
  mutable absl::Mutex behind_mu_;  // Orders the writes to the store behind, which may be slow.
  mutable absl::Mutex mu_ ABSL_ACQUIRED_AFTER(behind_mu_);  // Never held while the disk works.
  mutable StoreMemory memory_ ABSL_GUARDED_BY(mu_);
  mutable Status handed_on_ ABSL_GUARDED_BY(behind_mu_);  // No write may follow one that failed.
};

}  // namespace kvd::storage
