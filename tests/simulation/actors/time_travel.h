// Takes the whole cluster back in time under watchers, as when all machines return from snapshots.
//
// All disks are copied while the nodes run. Keys are written, and watchers save their tokens and
// what they know. Then all nodes start from the copies, other values are written, and the watchers
// resume. Each must then know the keys as they are. A strict one must instead be refused if it has
// seen a lost change, and never if its token is from before the copy.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "common/refusal.h"
#include "server/node/core/watch.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class TimeTravel {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  // `recover` lets time pass until the cluster is whole.
  TimeTravel(const Surroundings& around, Machines& machines, uint64_t seed,
             std::function<void()> recover);

  // No-op unless the seed has watchers, and the cluster has reigns. REQUIRES: the cluster is whole,
  // and nobody else uses it any more.
  void Run();

 private:
  struct Known {
    PartitionId partition;
    std::string value;

    friend bool operator==(const Known&, const Known&) = default;
  };
  using Keys = std::map<std::string, Known>;

  struct Follower {
    std::string token = {};
    Keys keys = {};
  };

  [[nodiscard]] Process& AnyProcess();
  void Write(uint64_t count);
  void Restart(const std::function<void()>& meanwhile);
  [[nodiscard]] Keys TrueKeys() const;
  void Resume(const Follower& follower, bool must_be_refused, bool may_be_refused);

  // Watches until it has caught up, and returns false if it is refused with HISTORY_LOST.
  [[nodiscard]] bool CatchUp(Follower& follower, bool strict);
  [[nodiscard]] std::optional<Refusal> WatchOnce(Follower& follower, bool strict);
  static void Take(const node::WatchUpdate& update, Follower& follower);

  const Surroundings& around_;
  Machines& machines_;
  Random random_;
  const std::function<void()> recover_;
  std::vector<Machine*> running_;
  uint64_t writes_ = 0;
};

}  // namespace kvd::simulation
