// The in-memory state of one shard of WriteBackStore: dirty changes that the backing store does not
// have yet, and a cache of clean values. To "hand on" changes is to write them to the backing
// store.
//
// Threading: const calls may run concurrently. All other calls need exclusive access.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/lookup_map.h"
#include "server/storage/store.h"
#include "server/storage/value_table.h"

namespace kvd::storage {

struct MemoryLimits {
  uint64_t dirty_bytes = 0;  // Limit for dirty changes. One partition may use a quarter of it.
  uint64_t cache_bytes = 0;  // The metadata of evicted values may use two thirds of it.
  uint64_t hash_seed = 0;    // For head_table.h, secret from clients. 0: no metadata is kept.
};

// What the memories of all shards use together. No shard has a share of its own, so one busy shard
// can use all of the limits. Thread-safe.
class MemoryBudget {
 public:
  MemoryBudget(MemoryLimits limits, uint32_t shards) : limits_(limits), shards_(shards) {}

  // Changes that are being handed on count as neither.
  [[nodiscard]] uint64_t dirty_bytes() const { return dirty_; }
  [[nodiscard]] uint64_t cached_bytes() const { return cached_; }

  [[nodiscard]] bool is_over_dirty_limit() const { return dirty_ > limits_.dirty_bytes; }
  [[nodiscard]] bool is_over_cache_limit() const { return cached_ > limits_.cache_bytes; }

  // One CLOCK hand passes through all shards. Only the memory of this one evicts, and moves it on.
  [[nodiscard]] uint32_t evicting_shard() const { return evicting_shard_; }

 private:
  friend class StoreMemory;

  const MemoryLimits limits_;
  const uint32_t shards_;
  std::atomic<uint32_t> evicting_shard_ = 0;
  std::atomic<uint64_t> dirty_ = 0;
  std::atomic<uint64_t> cached_ = 0;
  std::atomic<uint64_t> heads_ = 0;  // A part of `cached_`.
};

class StoreMemory {
 public:
  StoreMemory(MemoryBudget& budget, uint32_t shard)
      : budget_(budget), limits_(budget.limits_), shard_(shard) {}
  StoreMemory(const StoreMemory&) = delete;
  StoreMemory& operator=(const StoreMemory&) = delete;

  // Buffers `batch` as dirty changes. REQUIRES: it has no DropGeneration and no DropPartition.
  void Write(StoreBatch& batch);

  // If these return nullptr or nullopt, the answer is not in memory: ask the backing store.
  [[nodiscard]] const TableRow* Find(PartitionId partition, Generation generation,
                                     std::string_view key) const;
  [[nodiscard]] std::optional<std::optional<StoredHead>> FindHead(PartitionId partition,
                                                                  Generation generation,
                                                                  std::string_view key) const;
  [[nodiscard]] std::optional<AppliedRecord> Applied(PartitionId partition) const;

  // Caches a value that was read from the backing store, unless it may be stale by now. To detect
  // that, the caller passes as `as_of` what epoch() returned when Find() missed the key.
  void Remember(PartitionId partition, Generation generation, std::string_view key,
                const std::optional<StoredValue>& value, uint64_t as_of);
  [[nodiscard]] uint64_t epoch() const { return epoch_; }

  // Whether the next value that was read is worth caching. A full cache takes only every eighth,
  // because most are not read again before they are evicted.
  [[nodiscard]] bool Admits() {
    return budget_.cached_bytes() <= limits_.cache_bytes - limits_.cache_bytes / 64 ||
           ++offers_ % 8 == 0;
  }

  // Whether the partition was written after changes() returned `since`, or is being bypassed.
  [[nodiscard]] bool HasChanged(PartitionId partition, uint64_t since) const;
  [[nodiscard]] uint64_t changes() const { return changes_; }
  // The applied record; nullptr if it is not in memory, or if HasChanged().
  [[nodiscard]] const AppliedRecord* UnchangedApplied(PartitionId partition, uint64_t since) const;

  // The table of a generation; nullptr if it is not in memory, or if HasChanged().
  [[nodiscard]] const ValueTable* UnchangedTable(PartitionId partition, Generation generation,
                                                 uint64_t since) const;

  // Call these before and after a partition is changed directly in the backing store. Forget()
  // empties its cache.
  void Bypass(PartitionId partition);
  void Forget(PartitionId partition);

  // Returns all dirty changes of a partition. Find() and Applied() still see them until
  // OnHandedOn() confirms that the backing store has them. Do not call this again until then.
  [[nodiscard]] StoreBatch TakeChanges(PartitionId partition);
  void OnHandedOn();
  [[nodiscard]] bool IsHandedOn(PartitionId partition) const;

  // What to hand on next: a partition that is over its own limit, or each partition in turn.
  [[nodiscard]] std::optional<PartitionId> NextOverfull();
  [[nodiscard]] std::optional<PartitionId> NextInTurn();

  // Evicts clean rows while the budget is over its cache limit and this is its evicting shard.
  // Returns false if eviction cannot go on before OnHandedOn(). That call and Remember() evict too,
  // but leave it to their caller to go on in the next evicting shard.
  bool Evict();

  // Those of `partitions` that are not handed on, and how many of them can be in a short time.
  // `bytes` adds up their size over the calls for all shards.
  [[nodiscard]] std::vector<PartitionId> DirtyAmong(std::span<const PartitionId> partitions) const;
  [[nodiscard]] size_t QuickToHandOn(std::span<const PartitionId> dirty, uint64_t& bytes) const;

  [[nodiscard]] const std::map<Generation, ValueTable>& TablesOf(PartitionId dirty) const {
    return partitions_.at(dirty).values;
  }
  [[nodiscard]] std::vector<PartitionId> partitions() const { return partitions_.SortedKeys(); }

 private:
  struct Partition {
    std::map<Generation, ValueTable> values;
    std::map<std::pair<Generation, uint64_t>, std::optional<std::string>> sessions;
    std::map<std::pair<Generation, DueKey>, bool> due;  // Expiry index: true adds, false removes.
    std::map<std::pair<Generation, Index>, std::optional<std::string>> transactions;
    std::map<std::pair<Generation, uint32_t>, std::string> notes;
    std::optional<AppliedRecord> applied;
    bool is_applied_dirty = false;
    uint64_t changed_at = 0;   // By `changes_`.
    uint64_t other_bytes = 0;  // Memory used by the maps above, except `values`.
    uint64_t removed_due = 0;
  };

  void Keep(Partition& kept, const StoreBatch::Put& put);
  void Keep(Partition& kept, const StoreBatch::Delete& gone);
  void Keep(Partition& kept, StoreBatch::PutSession& put);
  void Keep(Partition& kept, const StoreBatch::DeleteSession& gone);
  void Keep(Partition& kept, StoreBatch::SetDue& set);
  void Keep(Partition& kept, StoreBatch::SetTransaction& set);
  void Keep(Partition& kept, StoreBatch::SetNote& set);
  static void Keep(Partition& kept, StoreBatch::SetApplied& set);
  void KeepSession(Partition& kept, std::pair<Generation, uint64_t> client,
                   std::optional<std::string> state);

  [[nodiscard]] Partition& Of(PartitionId partition);
  [[nodiscard]] const ValueTable* FindTable(PartitionId partition, Generation generation) const;
  [[nodiscard]] ValueTable& TableOf(Partition& kept, Generation generation);
  [[nodiscard]] static uint64_t DirtyBytesOf(const Partition& kept);
  [[nodiscard]] bool IsOverfull(const Partition& kept) const;
  void OnCacheGrown(Partition& kept);
  bool EvictNext(Partition& kept) const;
  [[nodiscard]] TableBytes CountedBytes() const;
  void UpdateBudget();

  MemoryBudget& budget_;
  const MemoryLimits limits_;
  const uint32_t shard_;
  TableBytes bytes_;
  TableBytes in_budget_;  // CountedBytes() at the last UpdateBudget().
  LookupMap<PartitionId, Partition> partitions_;
  std::vector<PartitionId> turns_;  // All partitions, for round-robin write-back and eviction.
  size_t hand_on_turn_ = 0;
  size_t evict_turn_ = 0;
  std::vector<PartitionId> overfull_;
  std::optional<PartitionId> handing_on_;
  uint64_t handing_on_bytes_ = 0;  // Of its rows, which `bytes_` has as clean already.
  uint64_t offers_ = 0;
  uint64_t changes_ = 0;
  uint64_t epoch_ = 0;  // Counts changes to this shard's partitions in the backing store.
};

}  // namespace kvd::storage
