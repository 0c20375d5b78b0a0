// Tracks which partitions threads other than the applier may read, and which copy (generation) of
// their data. The applier shuts a partition before it deletes its data or installs a snapshot.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>

#include "common/lookup_map.h"
#include "common/types.h"
#include "server/storage/store.h"

namespace kvd::runtime {

// Threading: thread-safe. Uses std::mutex for the reason given in queue.h.
class ReadGate {
 public:
  // Allows reads of `partition`, from the data of `generation`. A no-op if it is open already.
  void Open(PartitionId partition, storage::Generation generation) {
    const std::lock_guard lock(mu_);
    const auto [at, fresh] = open_.try_emplace(partition);
    if (fresh) at->second = {generation, ++openings_};
  }

  // Call before the partition's data is replaced or deleted. Invalidates reads in progress.
  void Shut(PartitionId partition) {
    const std::lock_guard lock(mu_);
    open_.erase(partition);
  }

  // Returns the result of `read(generation)`, an optional. Returns nullopt if the partition is
  // shut, or was shut during the read.
  template <typename Read>
  auto Try(PartitionId partition, const Read& read) const -> decltype(read(storage::Generation{})) {
    const auto before = Find(partition);
    if (!before) return std::nullopt;
    auto found = read(before->generation);
    const auto after = Find(partition);
    if (!after || after->number != before->number) return std::nullopt;
    return found;
  }

 private:
  struct Opening {
    storage::Generation generation = 0;
    uint64_t number = 0;  // Tells Open() calls apart, which may have the same generation.
  };

  [[nodiscard]] std::optional<Opening> Find(PartitionId partition) const {
    const std::lock_guard lock(mu_);
    const auto at = open_.find(partition);
    if (at == open_.end()) return std::nullopt;
    return at->second;
  }

  mutable std::mutex mu_;
  LookupMap<PartitionId, Opening> open_;
  uint64_t openings_ = 0;
};

}  // namespace kvd::runtime
