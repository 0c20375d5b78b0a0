// How long work on the cluster's disks has taken lately: an owner's entry from its proposal until
// it is applied, or the reads of a hold. Timeouts that wait for such work add this time.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/clock.h"

namespace kvd::node {

class DiskDelay {
 public:
  // One stall must not let a dead reader keep writers waiting for long.
  static constexpr Duration kLongest = std::chrono::seconds(2);
  static constexpr Duration kRememberedFor = std::chrono::seconds(5);

  // The longest time is kept for as long as others come within half of it.
  void Note(Duration took, Instant now) {
    const Duration known = Here(now);
    if (2 * took < known) return;
    longest_ = std::min(std::max(took, known), kLongest);
    until_ = now + kRememberedFor;
  }

  void SetOfPeers(Duration longest) { of_peers_ = std::min(longest, kLongest); }

  [[nodiscard]] Duration Here(Instant now) const { return now < until_ ? longest_ : Duration(); }
  [[nodiscard]] Duration Anywhere(Instant now) const { return std::max(Here(now), of_peers_); }

 private:
  Duration longest_{};
  Instant until_ = Instant::min();
  Duration of_peers_{};
};

}  // namespace kvd::node
