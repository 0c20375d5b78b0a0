// The time by which a cluster lets keys expire: the latest that a majority of its nodes has
// reached. No single clock may decide that a key is over, neither a node's nor this machine's.
//
// Threading: values.
#pragma once

#include <chrono>
#include <optional>

#include "client/answers.h"
#include "common/clock.h"

namespace kvd::kvctl {

// By the slowest known clock if too few are known. nullopt: the node does not tell its clock.
[[nodiscard]] std::optional<UnixMillis> TimeOfCluster(const client::ClusterStatus& status);

class ClusterClock {
 public:
  // The status has just arrived. If it tells no time, this machine's clock stands in.
  explicit ClusterClock(const client::ClusterStatus& status = {}) : told_(TimeOfCluster(status)) {}

  [[nodiscard]] UnixMillis Now() const;

 private:
  std::optional<UnixMillis> told_;
  std::chrono::steady_clock::time_point told_at_ = std::chrono::steady_clock::now();
};

}  // namespace kvd::kvctl
