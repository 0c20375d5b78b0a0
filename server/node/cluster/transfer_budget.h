// How many bytes of replicas may begin to move between nodes: so many per second to each node that
// takes replicas over. Up to a second's worth is saved up, and what was overspent is waited for.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace kvd::node {

class TransferBudget {
 public:
  explicit TransferBudget(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // What may begin to move now, to so many nodes. REQUIRES: receivers > 0.
  [[nodiscard]] uint64_t At(Instant now, uint32_t receivers);

  // Replicas of this size begin to move.
  void Spend(uint64_t bytes) { left_ -= static_cast<int64_t>(bytes); }

 private:
  const uint64_t bytes_per_second_;
  int64_t left_ = 0;
  Instant counted_at_ = Instant::min();
};

}  // namespace kvd::node
