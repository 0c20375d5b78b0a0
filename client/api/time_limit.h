// The time limit of a call that consists of several operations.
//
// Threading: values.
#pragma once

#include <algorithm>
#include <chrono>

#include "client/engine/retry.h"
#include "common/clock.h"

namespace kvd::client {

class TimeLimit {
 public:
  // Begins now. Zero, like a time that no clock can count, means no limit.
  explicit TimeLimit(Duration timeout)
      : timeout_(timeout > Duration::max() / 2 ? Duration::zero() : timeout) {}

  [[nodiscard]] Duration elapsed() const { return std::chrono::steady_clock::now() - began_; }

  // Whether more than `time` is left.
  [[nodiscard]] bool Allows(Duration time) const {
    return timeout_ == Duration::zero() || elapsed() + time < timeout_;
  }

  // The timeout for the next operation, which is long enough for one attempt.
  [[nodiscard]] Duration left() const {
    if (timeout_ == Duration::zero()) return timeout_;
    return std::max(timeout_ - elapsed(), Retry::kLeastTime);
  }

 private:
  Duration timeout_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace kvd::client
