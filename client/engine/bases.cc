#include "client/engine/bases.h"

#include <algorithm>

#include "config/units.h"

namespace kvd::client {

Index BaseNamedBy(const Error& refusal) {
  const auto named = refusal.metadata.find("base");
  return named == refusal.metadata.end() ? 0 : config::ParseNumber(named->second).value_or(0);
}

void Bases::LearnIssued(uint64_t base, Instant now) {
  issued_ = base;
  issued_at_ = now;
}

void Bases::ForgetIssued() {
  issued_ = 0;
}

Duration Bases::AgeAt(Instant now) const {
  return issued_at_ ? now - *issued_at_ : Duration::max();
}

void Bases::Learn(PartitionId partition, Index index) {
  Index& known = known_[partition];
  known = std::max(known, index);
}

void Bases::Learn(const Ring& ring) {
  placement_ = ring.key_placement();
  for (uint32_t p = 0; p < placement_->partitions; ++p) {
    Index& known = known_[PartitionId{p}];
    known = std::max(known, ring.partitions[p].base);
  }
}

Index Bases::Of(std::string_view key) const {
  if (issued_ != 0 || !placement_) return issued_;
  const auto it = known_.find(placement_->PartitionOf(key));
  return it == known_.end() ? 0 : placement_->BaseFromIndex(key, it->second);
}

}  // namespace kvd::client
