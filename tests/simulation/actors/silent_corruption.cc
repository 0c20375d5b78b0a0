#include "tests/simulation/actors/silent_corruption.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>
#include <variant>

#include "common/check.h"

namespace kvd::simulation {
namespace {

constexpr const char* kCorruptedKey = "corrupted";
constexpr const char* kRightValue = "right";

// The first value that a get or a scan has returned, if any.
std::optional<std::string> FirstValueOf(const node::Result& result) {
  if (const auto* found = std::get_if<node::Found>(&result)) return found->value;
  const auto* page = std::get_if<node::ScanPage>(&result);
  if (page == nullptr || page->entries.empty()) return std::nullopt;
  return page->entries.front().value;
}

}  // namespace

void SilentCorruption::Run(const std::function<void()>& recover) {
  World& world = around_.world;
  if (world.failure() || !rot_.is_possible()) return;
  partition_ = around_.ledger.key_placement().PartitionOf(kCorruptedKey);
  Retry("a healthy cluster takes no put", [this] {
    const node::KeyWrite put{.key = kCorruptedKey, .value = kRightValue};
    const auto result = Call(*machines_.front(), node::Command{.mutation = put});
    return result && std::holds_alternative<partition::Written>(*result);
  });
  recover();
  if (world.failure()) return;
  Machine& victim = CorruptOwner();
  Outvote(victim);
  ReadFor(world.Between(Duration::zero(), std::chrono::seconds(1)));
  victim.Crash(world.Between(Duration::zero(), std::chrono::seconds(1)));
  ReadFor(around_.swarm.handback.first + std::chrono::seconds(3));
  if (world.failure()) return;
  rot_.Renew(victim);
  recover();
}

Machine& SilentCorruption::CorruptOwner() {
  const auto owner = std::ranges::find_if(machines_, [this](const auto& machine) {
    const raft::Replica* replica = machine->FindReplica(partition_);
    return replica != nullptr && replica->IsServing();
  });
  KVD_CHECK(owner != machines_.end(), "each partition of a healthy cluster has an owner");
  Machine& victim = **owner;
  around_.world.Trace(victim.name(), "a value changes silently");
  const partition::StateMachines& state = victim.process()->MachinesOf(partition_);
  storage::StoredValue stored = state.Read(partition_, kCorruptedKey).value().value();
  stored.value = "wrong";
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::Put{partition_, state.applied(partition_).generation,
                                     kCorruptedKey, std::move(stored)});
  storage::Store& store = victim.disk().store();
  KVD_CHECK(store.Write(std::move(batch)).ok() && store.Flush().ok(), "the disk works");
  victim.disk().NoteWrongValue();
  return victim;
}

void SilentCorruption::Outvote(Machine& victim) {
  Retry("a replica with a wrong value is not outvoted", [&] {
    const auto result =
        Call(victim, node::Administer{node::VerifyPartition{partition_, /*run=*/2}});
    const auto* verified = result ? std::get_if<node::Verification>(&*result) : nullptr;
    return verified != nullptr && verified->is_done &&
           std::ranges::count(verified->replicas, node::Verification::State::kDifferent,
                              &node::Verification::Replica::state) == 1;
  });
}

void SilentCorruption::ReadFor(Duration time) {
  World& world = around_.world;
  const Duration until = world.now() + time;
  while (world.now() < until && !world.failure()) {
    for (const auto& machine : machines_) {
      if (!machine->runs()) continue;
      const bool stale = world.random().Below(2) == 0;
      ExpectRightValue(*machine, node::Get{.key = kCorruptedKey, .stale = stale});
      ExpectRightValue(*machine, std::get<node::Scan>(
                                     node::MakeScan({.prefix = kCorruptedKey, .stale = stale})));
    }
    world.RunFor(std::chrono::milliseconds(500));
  }
}

void SilentCorruption::ExpectRightValue(Machine& asked, const node::Operation& read) {
  Retry(asked.name() + " does not serve the key of an outvoted replica", [&] {
    const auto result = Call(asked, read);
    const auto value = result ? FirstValueOf(*result) : std::nullopt;
    if (value && *value != kRightValue) {
      around_.world.Fail(FailureKind::kWrong,
                         asked.name() + " returns the value of an outvoted replica");
    }
    return value.has_value();
  });
}

std::optional<node::Result> SilentCorruption::Call(Machine& asked,
                                                   const node::Operation& operation) {
  if (!asked.runs()) return std::nullopt;
  struct Reply {
    bool has_ended = false;
    std::optional<node::Result> result;
  };
  const auto reply = std::make_shared<Reply>();  // In a failed run the call outlives this function.
  asked.process()->Call(operation, std::chrono::seconds(5),
                        [reply](const std::optional<node::Answer>& answer) {
                          reply->has_ended = true;
                          if (answer) reply->result = answer->result;
                        });
  while (!reply->has_ended && around_.world.Step()) {
  }
  return reply->result;
}

void SilentCorruption::Retry(const std::string& failure, const std::function<bool()>& attempt) {
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::seconds(60);
  while (!world.failure() && !attempt()) {
    if (world.now() >= deadline) world.Fail(FailureKind::kNoProgress, failure);
    world.RunFor(std::chrono::milliseconds(100));
  }
}

}  // namespace kvd::simulation
