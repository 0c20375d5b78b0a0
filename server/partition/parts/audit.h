// Reads all parts of a partition that are not trash, and checks that they are whole: each set has
// the size in its head, and belongs to exactly one key or draft. Both take constant memory.
//
// Pure but for reading the store. Threading: each object is confined to one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "server/partition/parts/ledger.h"
#include "server/partition/parts/part_table.h"
#include "server/storage/store.h"

namespace kvd::partition {

class LivePartReader {
 public:
  // The next records of the table of parts, about `max_bytes` of them; none at the end. REQUIRES:
  // all calls have the same snapshot.
  [[nodiscard]] StatusOr<std::vector<storage::StoredKey>> Next(
      const storage::PartitionSnapshot& snapshot, uint64_t max_bytes);

 private:
  std::optional<std::string> next_ = PartAddress{kTrashList + 1}.Key();
  PartsId live_ = 0;  // The set of the last head.
};

class PartAudit {
 public:
  // Call for each key, in any order. 0: it has no parts.
  void AddOwner(PartsId id);

  // Call for each head and part, in the order of the table.
  void AddRecord(std::string_view key, std::string_view value);

  // Returns the size of all parts, or DATA_LOSS.
  [[nodiscard]] StatusOr<storage::PartsSize> Finish(const PartLedger& ledger = {}) const;

 private:
  std::string last_key_;
  storage::PartsSize counted_;  // By the heads.
  storage::PartsSize found_;
  uint64_t balance_ = 0;  // The hashes of the ids that are owned, less those of the heads.
  bool is_sound_ = true;
};

}  // namespace kvd::partition
