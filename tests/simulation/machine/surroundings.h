// What every part of a simulated cluster shares.
#pragma once

#include "tests/simulation/machine/stalled_owners.h"
#include "tests/simulation/rules/catch_up.h"
#include "tests/simulation/rules/consensus.h"
#include "tests/simulation/rules/ledger.h"
#include "tests/simulation/rules/truth.h"
#include "tests/simulation/world/links.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/swarm.h"
#include "tests/simulation/world/tally.h"
#include "tests/simulation/world/wall_clocks.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

struct Surroundings {
  World& world;
  const Swarm& swarm;
  Network& network;
  Links& links;
  Ledger& ledger;
  Truth& truth;
  Consensus& consensus;
  WallClocks& clocks;
  CatchUpRules& catch_up;
  Tally& tally;
  StalledOwners& stalled_owners;

  // One write of a disk.
  [[nodiscard]] Duration DrawWriteTime() const {
    if (network.is_calm()) return std::chrono::microseconds(200);
    if (world.random().Chance(swarm.slow_write_ppm)) {
      return world.Between(Duration::zero(), swarm.write_max);
    }
    return world.Between(std::chrono::microseconds(50), std::chrono::milliseconds(2));
  }

  [[nodiscard]] Duration DrawReadTime() const {
    if (network.is_calm()) return std::chrono::microseconds(100);
    return world.Between(Duration::zero(), swarm.read_max);
  }
};

}  // namespace kvd::simulation
