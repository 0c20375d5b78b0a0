// Decides for how long a connection's commands are held back after a pause of the node. Its client
// may have given up on them, and written newer values at another node.
//
// The sign of that is the end of the connection, which travels behind the commands. They may fill
// the socket's buffer. If the whole machine was paused, they come only when TCP sends them again,
// which takes up to as long as the pause. So the first input within that time is held back too.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>

#include "common/clock.h"

namespace kvd::resp {

class Probation {
 public:
  // Peers give a node up within this time. After a shorter pause it counts as merely busy.
  static constexpr Duration kShortestPause = std::chrono::seconds(1);
  static constexpr Duration kHoldFor = std::chrono::milliseconds(50);
  static constexpr Duration kLongestHold = std::chrono::milliseconds(500);

  // More than the socket buffers of both sides take by default.
  static constexpr size_t kMostHeldBytes = size_t{16} << 20U;

  void Begin(Duration pause, Instant now) {
    constexpr Duration kLongestRetransmission = std::chrono::minutes(2);
    ends_at_ = std::max(ends_at_, now + std::min(pause, kLongestRetransmission));
    held_until_ = now + kHoldFor;
    held_bytes_ = 0;
  }

  // Call it before the input is used. More may be waiting behind a large piece, but a client that
  // is still there may never stop sending.
  void OnInput(size_t bytes, Instant now) {
    constexpr size_t kLargeBytes = 1024;
    if (bytes == 0 || (now >= ends_at_ && !is_holding())) return;
    if (held_bytes_ == 0) first_input_at_ = now;
    if (held_bytes_ == 0 || bytes >= kLargeBytes)
      held_until_ = std::min(now + kHoldFor, first_input_at_ + kLongestHold);
    held_bytes_ += bytes;
  }

  // Call it when the connection was seen to be open.
  void OnStillOpen(Instant now) {
    if (!held_until_ || now < *held_until_) return;
    held_until_.reset();
    if (held_bytes_ > 0) ends_at_ = Instant::min();
  }

  // Meanwhile no command begins, and the end of the connection withdraws them all.
  [[nodiscard]] bool is_holding() const { return held_until_.has_value(); }
  [[nodiscard]] bool wants_input() const { return is_holding() && held_bytes_ < kMostHeldBytes; }

 private:
  Instant ends_at_ = Instant::min();
  Instant first_input_at_;
  std::optional<Instant> held_until_;
  size_t held_bytes_ = 0;
};

}  // namespace kvd::resp
