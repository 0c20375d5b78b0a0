#include "tests/simulation/actors/bit_rot.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <variant>

#include "common/check.h"
#include "server/node/replicas/replicas.h"
#include "tests/simulation/rules/electorate.h"

namespace kvd::simulation {

bool BitRot::strikes() const {
  return around_.swarm.damage.strikes() && around_.ledger.is_founded();
}

std::vector<PartitionId> BitRot::Groups() const {
  std::vector<PartitionId> groups = {topology::kSystemPartition};
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) groups.push_back(PartitionId{p});
  return groups;
}

PartitionId BitRot::AnyGroup() const {
  return Groups()[around_.world.random().Below(Groups().size())];
}

// As the running replica knows it that has committed most; nullptr if there is none.
const raft::Configuration* BitRot::ConfigurationOf(PartitionId group) const {
  const raft::Replica* best = nullptr;
  for (const auto& machine : machines_) {
    const raft::Replica* replica = machine->FindReplica(group);
    if (replica == nullptr || !replica->KnowsConfiguration()) continue;
    if (best == nullptr || replica->commit() > best->commit()) best = replica;
  }
  return best == nullptr ? nullptr : &best->configuration();
}

Machine* BitRot::MachineOf(const raft::ReplicaDescriptor& replica) const {
  for (const auto& machine : machines_) {
    if (around_.consensus.NodeOf(machine->host()) == replica.node) return machine.get();
  }
  return nullptr;
}

// A replica that has met damage counts as damaged even if a write has covered that since.
bool BitRot::IsSoundElsewhere(PartitionId group, const raft::ReplicaDescriptor& replica,
                              const Machine& here) const {
  const Machine* machine = MachineOf(replica);
  if (machine == nullptr || machine == &here || machine->disk().files().IsDamaged(group))
    return false;
  return machine->FindReplica(group) == nullptr ||
         machine->process()->NodeOf(group).replicas()->Get(group)->is_sound();
}

void BitRot::Strike(Duration found_after) {
  if (!strikes()) return;
  World& world = around_.world;
  Machine& machine = *machines_[world.random().Below(machines_.size())];
  const PartitionId group = AnyGroup();
  if (machine.runs() && world.random().Below(4) == 0) return Verify(machine, group);
  const raft::Configuration* configuration = ConfigurationOf(group);
  const auto stays_sound = [&](const auto& voter) {
    return IsSoundElsewhere(group, voter, machine);
  };
  if (configuration == nullptr || !HasMajorities(*configuration, stays_sound)) return;
  // A job waits for a person if a new replica is damaged beside an old one.
  const auto is_here = [&](const auto& voter) { return MachineOf(voter) == &machine; };
  if (around_.swarm.operations.strikes() && std::ranges::none_of(configuration->voters, is_here))
    return;
  if (world.random().Below(4) != 0) return DamageValues(machine, group, found_after);
  // The next write would cover the record, so only a start meets this damage.
  machine.Crash(world.Between(Duration::zero(), std::chrono::seconds(1)));
  storage::MemoryStore& files = machine.disk().files();
  if (!files.Applied(group, storage::Store::Tier::kLatest).value_or(std::nullopt)) return;
  world.Trace(machine.name(), fmt::format("the record of partition {} rots", group.value));
  files.DamageRecord(group);
  machine.disk().FindDamageBy(world.now() + found_after);
}

void BitRot::DamageValues(Machine& machine, PartitionId group, Duration found_after) {
  World& world = around_.world;
  storage::MemoryStore& files = machine.disk().files();
  const auto record = files.Applied(group, storage::Store::Tier::kLatest).value_or(std::nullopt);
  if (!record) return;
  const bool hits_parts =
      record->parts && record->parts->live.count > 0 && world.random().Below(2) == 0;
  const storage::Generation table =
      hits_parts ? storage::PartTableOf(record->generation) : record->generation;
  const auto values = files.Scan(group, table, "", 1000);
  if (!values.ok() || values->empty()) return;
  world.Trace(machine.name(), fmt::format("a block of partition {} rots", group.value));
  const size_t first = world.random().Below(values->size());
  const size_t count = world.random().Between(1, values->size());
  for (size_t i = first; i < first + count; ++i) {
    files.DamageValue(group, table, (*values)[i % values->size()].key);
  }
  machine.disk().FindDamageBy(world.now() + found_after);
}

void BitRot::Verify(Machine& asked, PartitionId group) {
  const auto judge = [this](const std::optional<node::Answer>& answer) {
    const auto* verified = answer ? std::get_if<node::Verification>(&answer->result) : nullptr;
    if (verified == nullptr) return;
    for (const node::Verification::Replica& replica : verified->replicas) {
      if (replica.state != node::Verification::State::kDifferent) continue;
      around_.world.Fail(FailureKind::kWrong, "the replica of " + replica.node + " differs");
    }
  };
  asked.process()->Call(node::Administer{node::VerifyPartition{group, /*run=*/1}},
                        std::chrono::seconds(2), judge);
}

void BitRot::DamageOwners() {
  for (const auto& machine : machines_) {
    KVD_CHECK(machine->disk().store().Flush().ok(), "the disk works");
    for (const PartitionId group : Groups()) {
      const raft::Replica* replica = machine->FindReplica(group);
      if (replica != nullptr && replica->IsServing()) DamageValues(*machine, group, {});
    }
  }
}

void BitRot::LeaveOneSoundReplica() {
  const PartitionId group = AnyGroup();
  const std::vector<raft::ReplicaDescriptor> voters = ConfigurationOf(group)->voters;
  Machine* spared = MachineOf(voters[around_.world.random().Below(voters.size())]);
  spared->disk().FindDamageBy(around_.world.now());
  for (const raft::ReplicaDescriptor& voter : voters) {
    Machine* machine = MachineOf(voter);
    KVD_CHECK(machine->disk().store().Flush().ok(), "the disk works");
    if (machine != spared) DamageValues(*machine, group, std::chrono::hours(1));
  }
}

void BitRot::Renew(Machine& machine) {
  for (const PartitionId group : Groups()) {
    const raft::Configuration* configuration = ConfigurationOf(group);
    if (configuration == nullptr || machine.FindReplica(group) == nullptr) continue;
    const auto remains = [&](const auto& voter) {
      return MachineOf(voter) != nullptr && MachineOf(voter) != &machine;
    };
    const auto is_sound = [&](const auto& voter) {
      return IsSoundElsewhere(group, voter, machine);
    };
    const bool has_majority = HasMajorities(*configuration, remains);
    if (has_majority && std::ranges::any_of(configuration->voters, is_sound)) continue;
    return around_.world.Fail(
        FailureKind::kWrong,
        fmt::format("{} starts empty, and leaves partition {} without a {}", machine.name(),
                    group.value, has_majority ? "sound replica" : "majority"));
  }
  machine.TurnOff();
  machine.Wipe();
  machine.TurnOn();
}

}  // namespace kvd::simulation
