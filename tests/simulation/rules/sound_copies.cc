#include "tests/simulation/rules/sound_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/node/replicas/replicas.h"

namespace kvd::simulation {
namespace {

// Only the leader that made a joint configuration has it in an entry of its own term.
bool ProposesVoters(const raft::Replica& replica, const raft::Write& write) {
  if (replica.role() != raft::Role::kLeader || !replica.configuration().IsJoint()) return false;
  return std::ranges::any_of(write.write.entries, [&](const storage::LogEntry& entry) {
    return entry.index == replica.configuration_index() && entry.term == replica.term();
  });
}

}  // namespace

void CheckSoundCopies(World& world, const Consensus& consensus, const node::Node& node,
                      const node::Effects& effects) {
  for (const raft::Write& write : effects.appends) {
    const PartitionId partition = PartitionOf(write.write.group);
    const raft::Replica* leader = node.replicas()->Find(partition);
    if (leader == nullptr || !ProposesVoters(*leader, write)) continue;
    const auto is_damaged = [&](const raft::ReplicaDescriptor& voter) {
      const Disk* disk = consensus.DiskOf(voter.node);
      return disk != nullptr && disk->files().IsDamaged(partition);
    };
    const raft::Configuration& joint = leader->configuration();
    if (!std::ranges::all_of(joint.voters, is_damaged)) continue;
    for (const raft::ReplicaDescriptor& voter : joint.outgoing) {
      if (consensus.DiskOf(voter.node) == nullptr || is_damaged(voter)) continue;
      return world.Fail(FailureKind::kWrong,
                        fmt::format("partition {}: a step drops the last sound copy, on node {}",
                                    partition.value, voter.node.value));
    }
  }
}

}  // namespace kvd::simulation
