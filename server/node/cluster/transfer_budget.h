// A token bucket for replica transfers, refilled at a fixed byte rate for each receiving node. It
// saves up at most one second of budget. A transfer may overspend it, which delays later ones.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace kvd::node {

class TransferBudget {
 public:
  explicit TransferBudget(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // How many bytes may start to be transferred now, to all nodes together. REQUIRES: receivers > 0.
  [[nodiscard]] uint64_t At(Instant now, uint32_t receivers);

  void Spend(uint64_t bytes) { left_ -= static_cast<int64_t>(bytes); }

 private:
  const uint64_t bytes_per_second_;
  int64_t left_ = 0;
  Instant counted_at_ = Instant::min();
};

}  // namespace kvd::node
