// A write-back cache in front of another store. It keeps writes in memory and later writes them to
// the backing store, one partition at a time. Every batch overwrites the partition's applied record
// and client sessions, so most of those writes are saved. It also caches values for reads.
//
// Durability is unchanged, because the Raft log restores whatever is not flushed. All changes of a
// partition are written back as one batch, so that its applied record and its data stay consistent.
// Reads and writes wait only while that batch is built, not while it is written. A caller's batch
// that spans several partitions is written back in parts.
//
// The partitions of each shard of the node have their own memory and locks. The limits hold for all
// shards together: a shard makes room by writing back or evicting from each shard in turn.
//
// Threading: thread-safe. The backing store gets one write at a time.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/storage/store.h"
#include "server/storage/store_memory.h"

namespace kvd::storage {

struct CacheFigures {
  uint64_t bytes = 0;
  uint64_t hits = 0;         // Value reads served from memory.
  uint64_t misses = 0;       // Value reads served by the backing store.
  uint64_t dirty_bytes = 0;  // Changes not yet written to the backing store.
};

class WriteBackStore final : public Store {
 public:
  // `behind` is the backing store. It must outlive this object and must not be used directly.
  WriteBackStore(Store& behind, MemoryLimits limits, uint32_t shards = 1);
  ~WriteBackStore() override;

  [[nodiscard]] Status Write(StoreBatch batch) override;
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override;
  [[nodiscard]] StatusOr<std::optional<StoredHead>> Head(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override;
  [[nodiscard]] std::optional<KnownValue> Peek(PartitionId partition, Generation generation,
                                               std::string_view key) const override;
  [[nodiscard]] std::optional<StoredHead> PeekHead(PartitionId partition, Generation generation,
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
  [[nodiscard]] StatusOr<std::unique_ptr<IndexReader>> OpenIndexFor(
      std::span<const PartitionId> partitions, const IndexWindow& window) const override;
  [[nodiscard]] StatusOr<std::vector<PartitionId>> Partitions() const override;
  [[nodiscard]] StatusOr<std::optional<AppliedRecord>> Applied(PartitionId partition,
                                                               Tier tier) const override;
  [[nodiscard]] Status Flush() override;
  [[nodiscard]] uint64_t disk_bytes() const override { return behind_.disk_bytes(); }
  [[nodiscard]] bool is_slow() const override { return behind_.is_slow(); }
  [[nodiscard]] Status VerifyFiles(PartitionId partition, uint64_t run,
                                   const IsCancelled& is_cancelled) const override {
    return behind_.VerifyFiles(partition, run, is_cancelled);
  }

  // Total bytes of keys and values put since the start, before any write amplification.
  [[nodiscard]] uint64_t put_bytes() const { return put_bytes_.load(std::memory_order_relaxed); }

  [[nodiscard]] CacheFigures cache_figures() const;

 private:
  struct Shard;
  struct ShardView;
  class CachedIndex;

  [[nodiscard]] uint32_t ShardNumberOf(PartitionId partition) const;
  [[nodiscard]] Shard& ShardOf(PartitionId partition) const;

  void OnMiss(PartitionId partition, Generation generation, std::string_view key,
              const std::optional<StoredValue>& value, uint64_t epoch) const;
  void Remember(PartitionId partition, Generation generation, std::string_view key,
                const std::optional<StoredValue>& value, uint64_t epoch) const;
  void TrimCache() const;
  void TryToTrimCache() const;

  // One view for each shard, with its part of `partitions`.
  [[nodiscard]] std::vector<ShardView> ViewsOf(std::span<const PartitionId> partitions) const;
  [[nodiscard]] StatusOr<std::unique_ptr<IndexReader>> OpenCachedIndex(
      std::span<const PartitionId> partitions, std::vector<ShardView> views) const;
  // Null if the buffered values of the window are too large to copy. REQUIRES: `dirty` is in the
  // order of shards.
  [[nodiscard]] StatusOr<std::unique_ptr<IndexReader>> OpenOverlay(
      std::span<const PartitionId> partitions, std::vector<ShardView> views,
      std::span<const PartitionId> dirty, const IndexWindow& window) const;

  [[nodiscard]] Status WriteToShards(StoreBatch& batch);
  [[nodiscard]] Status WriteTo(Shard& shard, StoreBatch& batch);
  [[nodiscard]] Status WriteThrough(Shard& shard, StoreBatch batch);
  [[nodiscard]] Status WriteBehind(StoreBatch batch) const ABSL_LOCKS_EXCLUDED(behind_mu_);
  [[nodiscard]] Status HandOn(PartitionId partition) const;
  [[nodiscard]] Status HandOnInTurn();
  [[nodiscard]] Status HandOnAll() const;
  void CountPuts(const StoreBatch& batch);

  Store& behind_;
  const uint32_t shard_count_;
  std::vector<std::unique_ptr<Shard>> shards_;
  // Every read needs the fields above, so what writes change stays out of their cache line.
  [[gnu::unused]] std::array<char, 64> padding_ = {};
  MemoryBudget budget_;
  std::atomic<uint64_t> put_bytes_ = 0;
  std::atomic<uint64_t> hand_on_turn_ = 0;
  // A flush locks `behind_mu_` once per partition, and could starve other threads. A waiting thread
  // therefore holds `turnstile_`, which makes the flush queue up behind it.
  mutable absl::Mutex turnstile_;
  mutable absl::Mutex behind_mu_;  // Held only during a write to the backing store.
  // The first error from writing to the backing store. All later writes to it fail with this error.
  mutable Status handed_on_ ABSL_GUARDED_BY(behind_mu_);
};

}  // namespace kvd::storage
