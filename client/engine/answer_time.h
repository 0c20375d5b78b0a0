// Estimates the shortest recent response time, which reflects the network distance to the contacted
// node and its peers. Timeouts are extended by it, so that a distant node is not taken for a dead
// one. Queueing at the node hardly matters, because one faster response lowers the estimate at
// once.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/clock.h"

namespace kvd::client {

class AnswerTime {
 public:
  void Note(Duration took) {
    const Duration known = time_;
    time_ = took < known ? took : known + (took - known) / 16;
  }

  // Adapts `limit`, a timeout that suits nearby nodes, by adding twice the estimated response time,
  // or twice `delay` if that is longer. A `limit` of zero means no timeout, and is returned
  // unchanged.
  [[nodiscard]] Duration Extend(Duration limit, Duration delay = {}) const {
    return limit == Duration::zero() ? limit : limit + 2 * std::max(time_, delay);
  }

 private:
  // The estimate before the first response, long enough for a node on another continent. It does
  // not delay the detection of a frozen node, because the handshake with such a node times out.
  static constexpr Duration kUnknown = std::chrono::milliseconds(500);

  Duration time_ = kUnknown;
};

}  // namespace kvd::client
