// Rules for replicas that lag, checked after every step of every node.
//
//   - No snapshot is sent to a replica whose log reaches that of its leader.
//   - If nothing limits the retained log, only new replicas need snapshots, whoever leads.
//   - Within the budget, writes never void a transfer, so it ends however long it takes.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "server/node/node.h"
#include "tests/simulation/rules/consensus.h"
#include "tests/simulation/world/swarm.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

class CatchUpRules {
 public:
  CatchUpRules(World& world, const Swarm& swarm, const Consensus& consensus)
      : world_(world), swarm_(swarm), consensus_(consensus) {}

  void Stepped(const node::Node& node, const node::Effects& effects);

 private:
  void CheckSnapshot(const raft::Replica& leader, const raft::ReplicaDescriptor& to);

  World& world_;
  const Swarm& swarm_;
  const Consensus& consensus_;
  std::set<std::pair<NodeId, uint64_t>> streams_;  // Those that have begun, by sender and id.
};

// All shards of a process together send a peer at most two snapshots: to a voter and to a learner.
class SnapshotLimit {
 public:
  void Stepped(World& world, const node::Effects& effects);

 private:
  std::map<NodeId, std::set<uint64_t>> open_streams_;  // By peer.
};

}  // namespace kvd::simulation
