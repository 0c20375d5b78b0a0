// The true time, and what the wall clock of each machine shows. If the swarm says so, a few clocks
// are wrong by seconds or days for the whole run, across restarts too, and jump now and then.
//
// A partition has to keep true time only while most of its voters have a right clock. All other
// rules of expiry hold whatever the clocks do.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/clock.h"
#include "server/node/node.h"
#include "tests/simulation/world/swarm.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

class WallClocks {
 public:
  WallClocks(World& world, const Swarm& swarm) : world_(world), swarm_(swarm) {}

  // Chooses as many wrong clocks as are a minority of a partition's replicas, and at least one.
  void ChooseWrong(const std::vector<std::string>& machines);

  // Each wrong clock is ahead or behind by `off` from now on.
  void Jump(Duration off);

  [[nodiscard]] UnixMillis TrueTime() const;
  [[nodiscard]] UnixMillis Of(const std::string& machine) const;
  [[nodiscard]] bool are_all_right() const { return wrong_.empty(); }

  // How many milliseconds a monotonic clock may have gained or lost since the world began.
  [[nodiscard]] uint64_t Drift() const;

  // Looks at the voters of the partitions that `node` owns. To be called after each of its rounds.
  void NoteVoters(const node::Node& node);
  [[nodiscard]] bool MustKeepTime(PartitionId partition) const {
    return !misled_.contains(partition);
  }

 private:
  World& world_;
  const Swarm& swarm_;
  std::map<std::string, Duration> wrong_;  // How far ahead, by machine.
  std::set<PartitionId> misled_;  // Right clocks were no majority of their voters at some time.
};

}  // namespace kvd::simulation
