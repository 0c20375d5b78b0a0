// Measures how fast an amount of remaining bytes shrinks, over about the last 10 s.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <deque>

#include "common/clock.h"

namespace kvd::node {

class ProgressMeter {
 public:
  // May be called at any rate. About one sample a second is kept.
  void Record(uint64_t bytes_left, Instant now);

  // The net rate, which new work lowers. 0 if the amount does not shrink.
  [[nodiscard]] uint64_t BytesPerSecond() const;

 private:
  struct Sample {
    Instant at;
    uint64_t bytes_left = 0;
  };

  std::deque<Sample> samples_;
};

}  // namespace kvd::node
