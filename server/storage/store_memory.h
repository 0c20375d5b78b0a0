// What WriteBackStore has in memory: the changes that the store behind it does not have yet, and a
// cache of values that it has.
//
// Threading: const calls may run at the same time, all others need it alone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/lookup_map.h"
#include "server/storage/store.h"
#include "server/storage/value_table.h"

namespace kvd::storage {

struct MemoryLimits {
  uint64_t dirty_bytes = 0;  // Of changes. One partition has a quarter of this at most.
  uint64_t cache_bytes = 0;
};

class StoreMemory {
 public:
  explicit StoreMemory(MemoryLimits limits) : limits_(limits) {}
  StoreMemory(const StoreMemory&) = delete;
  StoreMemory& operator=(const StoreMemory&) = delete;

  // REQUIRES: the batch drops nothing.
  void Write(StoreBatch& batch);

  // nullptr, nullopt: the store behind knows.
  [[nodiscard]] const TableRow* Find(PartitionId partition, Generation generation,
                                     std::string_view key) const;
  [[nodiscard]] std::optional<AppliedRecord> Applied(PartitionId partition) const;

  // Caches what the store behind has answered, unless that may be outdated. `as_of`: epoch() from
  // when Find() did not find the key.
  void Remember(PartitionId partition, Generation generation, std::string_view key,
                const std::optional<StoredValue>& value, uint64_t as_of);
  [[nodiscard]] uint64_t epoch() const { return epoch_; }

  // Empties the cache of a partition that has changed in the store behind.
  void Forget(PartitionId partition);

  // All changes of a partition. They can still be found here until OnHandedOn() says that the store
  // behind has them. One partition at a time.
  [[nodiscard]] StoreBatch TakeChanges(PartitionId partition);
  void OnHandedOn();
  [[nodiscard]] bool IsHandedOn(PartitionId partition) const;

  // Whose changes have to go now; nullopt: the limits are kept.
  [[nodiscard]] std::optional<PartitionId> NextToHandOn();

  [[nodiscard]] std::vector<PartitionId> partitions() const { return partitions_.SortedKeys(); }
  [[nodiscard]] const TableBytes& bytes() const { return bytes_; }

 private:
  struct Partition {
    std::map<Generation, ValueTable> values;
    std::map<std::pair<Generation, uint64_t>, std::optional<std::string>> sessions;
    std::map<std::pair<Generation, DueKey>, bool> due;  // Whether the entry is present.
    std::optional<AppliedRecord> applied;
    uint64_t other_bytes = 0;  // Of `sessions` and `due`.
    uint64_t removed_due = 0;
  };

  void Keep(Partition& kept, const StoreBatch::Put& put);
  void Keep(Partition& kept, const StoreBatch::Delete& gone);
  void Keep(Partition& kept, StoreBatch::PutSession& put);
  void Keep(Partition& kept, const StoreBatch::DeleteSession& gone);
  void Keep(Partition& kept, StoreBatch::SetDue& set);
  static void Keep(Partition& kept, StoreBatch::SetApplied& set);
  void KeepSession(Partition& kept, std::pair<Generation, uint64_t> client,
                   std::optional<std::string> state);

  [[nodiscard]] Partition& Of(PartitionId partition);
  [[nodiscard]] ValueTable& TableOf(Partition& kept, Generation generation);
  [[nodiscard]] static uint64_t DirtyBytesOf(const Partition& kept);
  [[nodiscard]] bool IsOverfull(const Partition& kept) const;
  void Evict(PartitionId grown);

  const MemoryLimits limits_;
  TableBytes bytes_;
  LookupMap<PartitionId, Partition> partitions_;
  std::vector<PartitionId> turns_;  // All of them. They take turns to hand on, and to evict.
  size_t hand_on_turn_ = 0;
  size_t evict_turn_ = 0;
  std::vector<PartitionId> overfull_;
  std::optional<PartitionId> handing_on_;
  std::optional<AppliedRecord> handed_record_;  // Of that partition.
  uint64_t epoch_ = 0;                          // Counts the changes of the store behind.
};

}  // namespace kvd::storage
