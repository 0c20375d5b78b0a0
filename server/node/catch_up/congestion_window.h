// How many bytes of a snapshot may be in flight. The window grows until acknowledgements come later
// than they can, which shows that chunks wait in a queue (as in LEDBAT, RFC 6817). So it fills a
// long link, and on a slow one heartbeats wait behind only a chunk or two.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/clock.h"

namespace kvd::node {

class CongestionWindow {
 public:
  static constexpr uint64_t kMaxBytes = 16U << 20U;

  // Whether a chunk of `bytes` may follow those in flight. A single one always may.
  [[nodiscard]] bool Admits(uint64_t in_flight, uint64_t bytes) const {
    return in_flight == 0 || in_flight + bytes <= bytes_;
  }

  // A chunk of `bytes` was acknowledged after `round_trip`. `in_flight` still includes it.
  void OnAck(uint64_t bytes, uint64_t in_flight, Duration round_trip) {
    shortest_ = std::min(shortest_, round_trip);
    if (round_trip > shortest_ + std::clamp(shortest_, kLeastDelay, kMostDelay)) {
      bytes_ -= std::min(bytes_, bytes / 2);
    } else if (bytes_ < 4 * in_flight) {  // A window that is not used proves nothing.
      bytes_ = std::min(std::max(bytes_, bytes) + bytes / 2, kMaxBytes);
    }
  }

  // The next link may take another route.
  void OnLoss() {
    bytes_ /= 4;
    shortest_ = Duration::max();
  }

 private:
  // The bounds of the queueing delay that is tolerated.
  static constexpr Duration kLeastDelay = std::chrono::milliseconds(20);
  static constexpr Duration kMostDelay = std::chrono::milliseconds(100);

  uint64_t bytes_ = 0;
  Duration shortest_ = Duration::max();
};

}  // namespace kvd::node
