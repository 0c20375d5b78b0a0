// Decides whether a read that has delivered nothing starts again after it has lost its snapshot.
//
// Threading: confined to its read.
#pragma once

#include <thread>
#include <utility>

#include "client/api/time_limit.h"
#include "client/engine/retry.h"
#include "client/error.h"
#include "client/partition_reader.h"

namespace kvd::client {

class SnapshotRestarts {
 public:
  // The timeout counts from the first loss, because a long read may already have outlasted it.
  explicit SnapshotRestarts(Duration timeout) : timeout_(timeout) {}

  // Returns whether to start again after `error`. Pauses before every restart but the first.
  [[nodiscard]] bool Allow(const Error& error) {
    if (!IsSnapshotLost(error)) return false;
    if (!std::exchange(has_lost_one_, true)) {
      limit_ = TimeLimit(timeout_);
      return true;
    }
    if (!limit_.Allows(Retry::kLongestPause)) return false;
    std::this_thread::sleep_for(Retry::kLongestPause);
    return true;
  }

 private:
  Duration timeout_;
  bool has_lost_one_ = false;
  TimeLimit limit_{timeout_};
};

}  // namespace kvd::client
