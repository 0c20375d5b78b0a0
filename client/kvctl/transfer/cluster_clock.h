// The time by which keys expire in a cluster: the latest time that a majority of its nodes has
// reached. No single clock, of a node or of this machine, may decide that a key has expired.
//
// Threading: no shared state.
#pragma once

#include <chrono>
#include <optional>

#include "client/answers.h"
#include "common/clock.h"

namespace kvd::kvctl {

// Returns the latest time that a majority of the nodes' clocks has reached. If `status` lacks a
// majority of the clocks, returns the time of the slowest one; nullopt if it has no clock at all.
[[nodiscard]] std::optional<UnixMillis> TimeOfCluster(const client::ClusterStatus& status);

class ClusterClock {
 public:
  // `status` must be fresh. If it has no time, this machine's clock is used.
  explicit ClusterClock(const client::ClusterStatus& status = {})
      : reported_(TimeOfCluster(status)) {}

  [[nodiscard]] UnixMillis Now() const;

 private:
  std::optional<UnixMillis> reported_;
  std::chrono::steady_clock::time_point reported_at_ = std::chrono::steady_clock::now();
};

}  // namespace kvd::kvctl
