// The time that one attempt to connect to a peer may take. It doubles after each attempt that ran
// out of time. With a fixed time, busy nodes would begin one handshake after another, and finish
// none.
//
// Pure. Threading: a value.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/clock.h"

namespace kvd::rpc {

class HandshakeTimeout {
 public:
  explicit HandshakeTimeout(Duration first) : first_(first), current_(first) {}

  // Reports an attempt that failed after `took`. Returns whether it ran out of time.
  bool OnFailed(Duration took) {
    if (took < current_ * 9 / 10) return false;  // gRPC's own timers may end it a little early.
    current_ = std::min(2 * current_, longest());
    return true;
  }

  void Reset() { current_ = first_; }

  [[nodiscard]] Duration current() const { return current_; }

  // The limit of its growth, because an attempt whose packets are lost delays the next one.
  [[nodiscard]] Duration longest() const {
    return std::max<Duration>(first_, std::chrono::seconds(30));
  }

 private:
  Duration first_;
  Duration current_;
};

}  // namespace kvd::rpc
