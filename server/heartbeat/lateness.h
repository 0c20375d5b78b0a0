// Tracks the longest delay with which a node's own timers fired in the last minute or two. A node
// whose timers are late wrongly suspects its peers, and is suspected itself.
//
// Pure: no clock. Threading: confined to the shard that runs the node's heartbeats.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/clock.h"

namespace kvd::heartbeat {

class Lateness {
 public:
  // The window length. The worst lateness is remembered for between one and two windows.
  static constexpr Duration kRemembered = std::chrono::minutes(1);

  // Records that a timer fired `by` late. REQUIRES: `now` never decreases.
  void Note(Duration by, Instant now) {
    if (now - since_ >= kRemembered) {
      before_ = Worst(now);
      worst_ = Duration::zero();
      since_ = now;
    }
    worst_ = std::max(worst_, by);
  }

  [[nodiscard]] Duration Worst(Instant now) const {
    if (now - since_ >= 2 * kRemembered) return Duration::zero();
    return now - since_ >= kRemembered ? worst_ : std::max(worst_, before_);
  }

 private:
  Instant since_{};
  Duration worst_{};   // The worst lateness in the window that began at since_.
  Duration before_{};  // The worst lateness in the previous window.
};

}  // namespace kvd::heartbeat
