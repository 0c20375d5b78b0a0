#include "client/bases.h"

#include <algorithm>

namespace kvd::client {

void Bases::Learn(PartitionId partition, Index index) {
  const absl::MutexLock lock(&mu_);
  Index& known = known_[partition];
  known = std::max(known, index);
}

void Bases::Learn(const Ring& ring) {
  const absl::MutexLock lock(&mu_);
  placement_ = ring.key_placement();
  for (uint32_t p = 0; p < placement_->partitions; ++p) {
    Index& known = known_[PartitionId{p}];
    known = std::max(known, ring.partitions[p].base);
  }
}

Index Bases::Of(std::string_view key) const {
  const absl::MutexLock lock(&mu_);
  if (!placement_) return 0;
  const auto it = known_.find(placement_->PartitionOf(key));
  return it == known_.end() ? 0 : placement_->BaseFromIndex(key, it->second);
}

}  // namespace kvd::client
