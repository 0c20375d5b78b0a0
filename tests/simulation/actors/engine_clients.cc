#include "tests/simulation/actors/engine_clients.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/hash.h"
#include "tests/simulation/actors/clients.h"
#include "tests/support/mutations.h"

namespace kvd::simulation {
namespace {

constexpr uint64_t kLargestBurst = 5;

// After so many calls the clients move on to new keys. Short timeouts leave many outcomes unknown,
// and each of them doubles the orders that the history of its key may have.
constexpr size_t kCallsPerKeySet = 30;

}  // namespace

EngineClients::EngineClients(const Surroundings& around, EngineTransport::Machines& machines,
                             uint64_t seed)
    : around_(around), machines_(machines), random_(seed ^ Hash64("engine")) {}

void EngineClients::Start() {
  if (around_.swarm.engine_operations == 0) return;
  for (uint64_t i = 1, count = random_.Between(1, 2); i <= count; ++i) {
    transports_.push_back(std::make_unique<EngineTransport>(
        around_, machines_, fmt::format("engine{}", i), random_.Next()));
  }
  for (const auto& transport : transports_) StartBurstLater(*transport);
}

// The pauses spread the calls over the whole time of the faults.
void EngineClients::StartBurstLater(EngineTransport& transport) {
  const Swarm& swarm = around_.swarm;
  const uint64_t longest_pause = static_cast<uint64_t>(swarm.safety_phase.count()) *
                                 (kLargestBurst + 1) * transports_.size() / swarm.engine_operations;
  const Duration pause(static_cast<int64_t>(random_.Below(longest_pause)));
  around_.world.After(pause, [this, &transport] {
    if (stopped_ || history_.size() >= around_.swarm.engine_operations) return;
    const bool is_large = random_.Chance(150'000);
    for (uint64_t calls = random_.Between(1, kLargestBurst); calls > 0; --calls) {
      // Only the engine is told that a request is large, which spares the nodes the bytes.
      StartCall(transport, {.is_streamed = random_.Chance(700'000),
                            .persistent = random_.Chance(900'000),
                            .timeout = DrawTimeout(),
                            .bytes = is_large ? random_.Between(1U << 20U, 4U << 20U) : 100});
    }
    StartBurstLater(transport);
  });
}

Duration EngineClients::DrawTimeout() {
  if (random_.Chance(350'000)) return std::chrono::milliseconds(random_.Between(1, 150));
  return 24 * around_.swarm.distance + std::chrono::milliseconds(random_.Between(150, 4000));
}

node::Operation EngineClients::DrawOperation() {
  const size_t key_set = history_.size() / kCallsPerKeySet;
  if (random_.Chance(300'000)) {
    const std::string& key = *counters_.insert(fmt::format("y{}-count", key_set)).first;
    if (random_.Chance(300'000)) return node::Get{.key = key};
    const auto by = static_cast<int64_t>(random_.Between(1, 9));
    return node::Command{.mutation = partition::Increment{key, by}};
  }
  const std::string key = fmt::format("y{}-{}", key_set, random_.Below(2));
  const std::string value = fmt::format("y{}.", history_.size() + 1);
  const uint64_t dice = random_.Below(100);
  if (dice < 35) return node::Get{.key = key};
  if (dice < 70) return node::Command{.mutation = partition::Put{key, value}};
  if (dice < 90) return node::Command{.mutation = partition::Put{key, value, versions_[key]}};
  return node::Command{.mutation = partition::Delete{key}};
}

void EngineClients::StartCall(EngineTransport& transport, client::CallTraits traits) {
  node::Operation operation = DrawOperation();
  const size_t position = history_.size();
  Op& op = history_.emplace_back(OpsOf(operation).front());
  op.id = position + 1;
  op.node = transport.name();
  op.began = around_.world.now();
  around_.world.Trace(op.node, Describe(op));
  traits.prefers_near_node = op.kind == OpKind::kGet && random_.Chance(500'000);
  ++waiting_;
  transport.Start(std::move(operation), traits, [this, position](const auto& outcome) {
    --waiting_;
    NoteOutcome(history_[position], outcome);
  });
}

void EngineClients::NoteOutcome(Op& op, const EngineTransport::Outcome& outcome) {
  if (outcome.ok()) {
    ++answered_;
    NoteAnswer(op, *outcome, around_.world.now());
    versions_[op.key] = op.kind == OpKind::kDelete ? 0 : op.version.value_or(0);
  } else if (outcome.error().kind != client::ErrorKind::kOutcomeUnknown) {
    op.state = OpState::kRefused;
  }
  around_.world.Trace(op.node, Describe(op));
}

void EngineClients::Judge() {
  World& world = around_.world;
  if (world.failure()) return;
  const CheckResult result = CheckHistory(history_);
  too_hard_ = result.too_hard;
  if (result.wrong) world.Fail(FailureKind::kWrong, *result.wrong);

  // The log also shows the failed writes that no get has happened to see.
  const Truth& truth = around_.truth;
  for (const std::string& key : counters_) {
    const int64_t value = truth.NumberAt(around_.ledger.key_placement().PartitionOf(key), key);
    const auto wrong = JudgeCount(history_, key, value);
    if (wrong) world.Fail(FailureKind::kWrong, *wrong);
  }
  for (const Op& op : history_) {
    if (op.kind != OpKind::kPut || op.state != OpState::kRefused) continue;
    const PartitionId partition = around_.ledger.key_placement().PartitionOf(op.key);
    const auto has_its_value = [&](const KeyState& state) { return state.value == op.value; };
    if (truth.Was(partition, op.key, 0, truth.applied(partition), has_its_value)) {
      world.Fail(FailureKind::kWrong, Describe(op) + ", but it was applied");
    }
  }
}

}  // namespace kvd::simulation
