// Tracks which partitions threads other than the applier may read, and which copy (generation) of
// their data. The applier shuts a partition before it deletes its data or installs a snapshot.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>

#include "common/lookup_map.h"
#include "common/types.h"
#include "server/storage/store.h"

namespace kvd::storage {

class ReadGate {
 public:
  // A reader takes a pass before it reads. What it has read counts if the pass is still valid then.
  struct Pass {
    Generation generation = 0;
    uint64_t opening = 0;  // Tells Open() calls apart, which may have the same generation.

    friend bool operator==(const Pass&, const Pass&) = default;
  };

  // Allows reads of `partition`, from the data of `generation`.
  void Open(PartitionId partition, Generation generation) {
    const std::lock_guard lock(mu_);
    open_[partition] = {generation, ++openings_};
  }

  // Call before the partition's data is replaced or deleted. Invalidates its passes.
  void Shut(PartitionId partition) {
    const std::lock_guard lock(mu_);
    open_.erase(partition);
  }

  // nullopt if the partition is shut.
  [[nodiscard]] std::optional<Pass> Enter(PartitionId partition) const {
    const std::lock_guard lock(mu_);
    const auto at = open_.find(partition);
    if (at == open_.end()) return std::nullopt;
    return at->second;
  }

  [[nodiscard]] bool IsValid(PartitionId partition, const Pass& pass) const {
    return Enter(partition) == pass;
  }

 private:
  mutable std::mutex mu_;
  LookupMap<PartitionId, Pass> open_;
  uint64_t openings_ = 0;
};

}  // namespace kvd::storage
