// The pauses of a watch or a follower between rounds in which all nodes have failed. They are
// random, so that the watchers of a node that has failed do not all return at once.
//
// Threading: a value.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "client/net/entropy.h"
#include "common/clock.h"
#include "common/random.h"

namespace kvd::client {

class WatchBackoff {
 public:
  [[nodiscard]] Duration NextPause() {
    longest_ = std::clamp(2 * longest_, kFirst, kLongest);
    return longest_ / 100 * static_cast<int64_t>(random_.Between(50, 100));
  }

  void Reset() { longest_ = {}; }

 private:
  static constexpr Duration kFirst = std::chrono::milliseconds(50);
  static constexpr Duration kLongest = std::chrono::seconds(1);

  Random random_{DrawClientNumber()};
  Duration longest_{};
};

}  // namespace kvd::client
