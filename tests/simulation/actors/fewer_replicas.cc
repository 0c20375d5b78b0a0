#include "tests/simulation/actors/fewer_replicas.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <variant>

#include "common/check.h"
#include "server/topology/decision.h"

namespace kvd::simulation {
namespace {

// Within this time a node has measured its disk, and its peers have heard the result.
constexpr Duration kDamageIsKnown = std::chrono::seconds(2);

Machine& FirstRunning(const BitRot::Machines& machines) {
  return **std::ranges::find_if(machines, [](const auto& machine) { return machine->runs(); });
}

}  // namespace

bool FewerReplicas::Run() {
  World& world = around_.world;
  if (world.failure() || !rot_.strikes()) return false;
  Machine* damaged = DamageOneThatStays();
  if (damaged == nullptr) return false;
  world.RunFor(kDamageIsKnown);

  const auto& newest = around_.ledger.newest();
  const topology::JobId job = FirstRunning(machines_).node().topology()->next_job;
  AskUntil(
      {node::StartChange{node::SetReplicas{1, true}, "operator"}},
      [&] { return newest && newest->FindJob(job) != nullptr; }, "one replica is not accepted");
  if (world.random().Chance(500'000)) damaged->Crash(world.Between({}, std::chrono::seconds(1)));
  world.RunFor(std::chrono::seconds(3));
  AskUntil(
      {node::AbortJob{job}}, [&] { return newest->desired_replication > 1; },
      "a job that has to wait for a damaged node cannot be aborted");
  if (damaged->runs()) damaged->process()->SetRestartObstacle("");
  return true;
}

Machine* FewerReplicas::DamageOneThatStays() {
  const topology::Decision decision =
      topology::Decide(*FirstRunning(machines_).node().topology(), /*at=*/0,
                       topology::StartReplication{1, /*accept_fewer_copies=*/true, ""});
  const auto* next = std::get_if<topology::Topology>(&decision);
  for (uint32_t p = 0; next != nullptr && p < next->partitions(); ++p) {
    Machine& machine = *rot_.MachineOf(next->ring[p].front());
    KVD_CHECK(machine.disk().store().Flush().ok(), "the disk works");
    rot_.DamageValues(machine, PartitionId{p}, /*found_after=*/{});
    if (!machine.disk().files().IsDamaged(PartitionId{p})) continue;
    machine.process()->SetRestartObstacle("it is on trial");
    return &machine;
  }
  return nullptr;
}

void FewerReplicas::AskUntil(const node::Administer& request,
                             const std::function<bool()>& is_granted, const std::string& failure) {
  constexpr Duration kAskEvery = std::chrono::seconds(2);
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::minutes(1);
  while (!world.failure() && !is_granted()) {
    if (world.now() >= deadline) return world.Fail(FailureKind::kNoProgress, failure);
    FirstRunning(machines_).process()->Call(request, kAskEvery,
                                            [](const std::optional<node::Answer>&) {});
    world.RunFor(kAskEvery);
  }
}

}  // namespace kvd::simulation
