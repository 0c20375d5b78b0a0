// Counts Count::kStalledOwnerReturns, and stages it under the fault "stalled-owner": the applier
// of an owner with open intents hangs, and all errands between nodes are lost so that the intents
// stay open.
//
// Threading: one world, one thread.
#pragma once

#include <map>
#include <vector>

#include "server/node/node.h"
#include "server/partition/state_machines.h"
#include "tests/simulation/machine/hang.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/swarm.h"
#include "tests/simulation/world/tally.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

class StalledOwners {
 public:
  StalledOwners(World& world, const Swarm& swarm, const Network& network, Tally& tally)
      : world_(world), swarm_(swarm), network_(network), tally_(tally) {}

  // A new process has nothing of what the previous one owned.
  void Started(HostId host) { replicas_.erase(host); }

  // Call after each run of a shard's loop, with that shard's machines and applier.
  void Stepped(HostId host, const node::Node& node, Instant now,
               const partition::StateMachines& machines, Hang& applier);

  [[nodiscard]] bool loses_errands() const { return has_struck_ && !network_.is_calm(); }

 private:
  struct Replica {
    bool was_ready_owner = false;

    // The votes of the intents that were open when a stall ended the ownership. Otherwise empty.
    std::vector<Index> intents;
  };

  World& world_;
  const Swarm& swarm_;
  const Network& network_;
  Tally& tally_;
  bool has_struck_ = false;
  std::map<HostId, std::map<PartitionId, Replica>> replicas_;
};

}  // namespace kvd::simulation
