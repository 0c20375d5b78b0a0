// Damages blocks of the machines' data, has replicas verified, and judges each node that gives its
// data up: every group must keep a majority of its voters and a sound replica.
//
// Threading: one world, one thread.
#pragma once

#include <memory>
#include <vector>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class BitRot {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  BitRot(const Surroundings& around, Machines& machines) : around_(around), machines_(machines) {}

  // Whether the seed has this fault, and the cluster is ready for it.
  [[nodiscard]] bool strikes() const;

  // Likewise, and all machines stay members.
  [[nodiscard]] bool is_possible() const {
    return strikes() && !around_.swarm.operations.strikes();
  }

  // Damages a block on any machine, unless that leaves a group without a sound majority. The
  // scrubber finds it after `found_after`.
  void Strike(Duration found_after);

  // These two require a whole cluster. The first damages every group's owner. The second leaves one
  // group a single sound replica, whose node alone knows that its files are damaged.
  void DamageOwners();
  void LeaveOneSoundReplica();

  // Damages some values of the group on the machine, if it has any.
  void DamageValues(Machine& machine, PartitionId group, Duration found_after);

  // nullptr if the replica's disk is gone.
  [[nodiscard]] Machine* MachineOf(const raft::ReplicaDescriptor& replica) const;

  // The machine restarts empty.
  void Renew(Machine& machine);

 private:
  [[nodiscard]] std::vector<PartitionId> Groups() const;
  [[nodiscard]] PartitionId AnyGroup() const;
  [[nodiscard]] const raft::Configuration* ConfigurationOf(PartitionId group) const;
  [[nodiscard]] bool IsSoundElsewhere(PartitionId group, const raft::ReplicaDescriptor& replica,
                                      const Machine& here) const;
  void Verify(Machine& asked, PartitionId group);

  const Surroundings& around_;
  Machines& machines_;
};

}  // namespace kvd::simulation
