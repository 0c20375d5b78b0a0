#include "tests/simulation/world/wall_clocks.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/node/replicas/replicas.h"

namespace kvd::simulation {

void WallClocks::ChooseWrong(const std::vector<std::string>& machines) {
  if (!swarm_.clock_jumps.strikes()) return;
  while (wrong_.size() < std::max((swarm_.replication - 1) / 2, 1U)) {
    wrong_.try_emplace(machines[world_.random().Below(machines.size())]);
  }
  if (world_.random().Chance(750'000)) Jump(swarm_.clock_jumps.at_most);
}

void WallClocks::Jump(Duration off) {
  for (auto& [machine, ahead] : wrong_) {
    ahead = world_.random().Chance(500'000) ? off : -off;
    world_.Trace(machine, fmt::format("its wall clock is off by {} ms", Milliseconds(ahead)));
  }
}

UnixMillis WallClocks::TrueTime() const {
  // Five seconds before midnight, when owners age the request ids.
  constexpr UnixMillis kBeginning = 1'800'057'595'000;
  return kBeginning + static_cast<UnixMillis>(Milliseconds(world_.now()));
}

UnixMillis WallClocks::Of(const std::string& machine) const {
  const auto wrong = wrong_.find(machine);
  if (wrong == wrong_.end()) return TrueTime();
  return static_cast<UnixMillis>(static_cast<int64_t>(TrueTime()) + Milliseconds(wrong->second));
}

uint64_t WallClocks::Drift() const {
  constexpr uint64_t kRounding = 2;
  return kRounding +
         static_cast<uint64_t>(Milliseconds(world_.now())) * swarm_.clock_spread_ppm / 1'000'000;
}

void WallClocks::NoteVoters(const node::Node& node) {
  if (wrong_.empty() || node.replicas() == nullptr) return;
  const auto is_right = [&](const raft::ReplicaDescriptor& voter) -> Index {
    const topology::Member* member = node.topology()->Find(voter.node);
    return member != nullptr && !wrong_.contains(member->card.name) ? 1 : 0;
  };
  for (uint32_t p = 0; p < swarm_.partitions; ++p) {
    const raft::Replica* replica = node.replicas()->Find(PartitionId{p});
    if (replica == nullptr || replica->role() != raft::Role::kLeader) continue;
    if (replica->configuration().MajorityIndex(is_right) == 0) misled_.insert(PartitionId{p});
  }
}

}  // namespace kvd::simulation
