#include "tests/simulation/actors/revoker.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/hash.h"
#include "common/sabotage.h"

namespace kvd::simulation {
namespace {

constexpr uint32_t kBeforeRevocation = 1;

bool AdmitsRevoked(const Machine* machine) {
  return machine->runs() && machine->node().topology()->access.revision == kBeforeRevocation;
}

const raft::Replica* OwnerAmong(const std::vector<Machine*>& machines, PartitionId partition) {
  for (const Machine* machine : machines) {
    const raft::Replica* replica = machine->FindReplica(partition);
    if (replica != nullptr && replica->IsServing()) return replica;
  }
  return nullptr;
}

}  // namespace

Revoker::Revoker(const Surroundings& around, const Machines& machines, uint64_t seed)
    : around_(around), random_(seed ^ Hash64("revoker")) {
  for (const auto& machine : machines) {
    if (machine->runs() && machine->node().topology() != nullptr) others_.push_back(machine.get());
  }
}

void Revoker::Run(const std::function<void()>& recover) {
  const bool is_wanted = IsBroken(Rule::kForwardsLackRevision) ||
                         (!around_.swarm.is_sabotaged && random_.Below(3) == 0);
  if (!is_wanted || around_.world.failure()) return;
  if (!CanSpareANode()) return;
  TakeAway();
  Revoke();
  BringBack();
  recover();
  Judge();
}

bool Revoker::CanSpareANode() const {
  const auto has_three = [this](PartitionId partition) {
    const raft::Replica* owner = OwnerAmong(others_, partition);
    return owner != nullptr && owner->configuration().voters.size() >= 3;
  };
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
    if (!has_three(PartitionId{p})) return false;
  }
  return has_three(topology::kSystemPartition);
}

void Revoker::TakeAway() {
  away_ = others_[random_.Below(others_.size())];
  std::erase(others_, away_);
  around_.world.Trace("revoker", away_->name() + " misses a revocation");
  if (random_.Below(2) == 0) return away_->TurnOff();
  for (const Machine* other : others_) {
    around_.network.Cut(away_->host(), other->host());
    around_.network.Cut(other->host(), away_->host());
  }
}

void Revoker::Revoke() {
  RunUntil("the other nodes do not take over", [this] { return DoOthersServeAll(); });
  const auto is_asking = std::make_shared<bool>(false);
  RunUntil("a revocation does not reach the other nodes", [&] {
    if (std::ranges::none_of(others_, AdmitsRevoked)) return true;
    Process* asked = others_[random_.Below(others_.size())]->process();
    if (asked != nullptr && !std::exchange(*is_asking, true)) {
      asked->Call(
          node::Administer{node::SetAccess{kBeforeRevocation, "revoked"}, kBeforeRevocation},
          std::chrono::seconds(2), [is_asking](const auto&) { *is_asking = false; });
    }
    return false;
  });
}

// A slow disk makes the node work for longer with its old topology.
void Revoker::BringBack() {
  if (around_.world.failure()) return;
  for (uint32_t i = 0; i < 4; ++i) WriteIfAdmitted();
  around_.network.Heal();
  away_->TurnOn();
  away_->Start();
  if (random_.Below(2) == 0) away_->StallDisk(std::chrono::milliseconds(random_.Below(500)));
  RunUntil("a node does not learn of a revocation", [this] {
    WriteIfAdmitted();
    return !AdmitsRevoked(away_);
  });
}

void Revoker::WriteIfAdmitted() {
  if (!AdmitsRevoked(away_)) return;
  const bool is_transaction = random_.Below(4) == 0;
  node::Command command{
      .mutation = {}, .is_transaction = is_transaction, .access_revision = kBeforeRevocation};
  command.mutation.is_batch = is_transaction;
  for (int left = is_transaction ? 2 : 1; left > 0; --left) {
    keys_.push_back(fmt::format("revoked/{}", keys_.size()));
    command.mutation.writes.push_back({.key = keys_.back()});
  }
  away_->process()->Call(std::move(command), std::chrono::seconds(2), [](const auto&) {});
}

void Revoker::Judge() {
  for (const std::string& key : keys_) {
    if (!around_.truth.present(around_.ledger.key_placement().PartitionOf(key)).contains(key))
      continue;
    return around_.world.Fail(
        FailureKind::kWrong,
        fmt::format("a revoked client has written {} through {}", key, away_->name()));
  }
}

bool Revoker::DoOthersServeAll() const {
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
    if (OwnerAmong(others_, PartitionId{p}) == nullptr) return false;
  }
  return true;
}

void Revoker::RunUntil(const std::string& what, const std::function<bool()>& holds) {
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::seconds(60);
  while (!world.failure() && !holds()) {
    if (world.now() >= deadline) world.Fail(FailureKind::kNoProgress, what);
    world.RunFor(std::chrono::milliseconds(25));
  }
}

}  // namespace kvd::simulation
