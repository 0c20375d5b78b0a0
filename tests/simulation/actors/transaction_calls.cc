#include "tests/simulation/actors/transaction_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>
#include <variant>

#include "common/features.h"
#include "server/node/replicas/replicas.h"

namespace kvd::simulation {

void TransactionCalls::Call(node::Operation operation,
                            std::function<void(const node::Result&)> done) {
  ++waiting_;
  const auto reply = [this, then = std::move(done)](node::Result result) {
    const bool is_lost =
        !around_.network.is_calm() && random_.Chance(around_.swarm.lost_answer_ppm);
    if (is_lost) result = Refusal{.reason = Reason::kOutcomeUnknown, .message = "no answer"};
    around_.world.After(around_.network.DrawDelay(), [this, then, result] {
      --waiting_;
      if (const auto* refusal = std::get_if<Refusal>(&result)) Judge(*refusal);
      then(result);
    });
  };
  around_.world.After(around_.network.DrawDelay(),
                      [this, sent = std::move(operation), reply] { Deliver(sent, reply); });
}

void TransactionCalls::Deliver(node::Operation operation,
                               const std::function<void(node::Result)>& reply) {
  Process* process = AnyProcess();
  if (process == nullptr)
    return reply(Refusal{.reason = Reason::kNodeJoining, .message = "it is off"});
  const std::string key(KeyOf(operation));
  const PartitionId partition = around_.ledger.key_placement().PartitionOf(key);
  const Truth::Arrival arrival{around_.truth.committed(partition), around_.clocks.TrueTime()};
  const Index owed = around_.truth.intents().OwedTo(partition, key);
  const std::vector<node::Found> named = cache_.NameVersions(operation);
  const bool permitted_logs = process->Permits(Feature::kEventLogs);
  process->Call(operation, DrawBudget(), [=, this](std::optional<node::Answer> answer) {
    if (!answer) return reply(Refusal{.reason = Reason::kOutcomeUnknown, .message = "reset"});
    JudgeLevel(operation, permitted_logs, answer->result);
    if (!cache_.Complete(operation, named, answer->result)) {
      around_.world.Fail(FailureKind::kWrong, "a read gets a value that it has cached");
    }
    if (std::holds_alternative<node::Get>(operation)) {
      around_.truth.Answered(operation, arrival, *answer);
      const bool is_read = !std::holds_alternative<Refusal>(answer->result);
      if (is_read && owed != 0 && owed == around_.truth.intents().OwedTo(partition, key)) {
        around_.world.Fail(FailureKind::kWrong, "a get misses a committed write of " + key);
      }
    }
    reply(answer->result);
  });
  if (std::holds_alternative<node::Command>(operation)) PerhapsPauseOwnerOf(partition);
}

// Most calls have time for several commits.
Duration TransactionCalls::DrawBudget() {
  const Swarm& swarm = around_.swarm;
  if (is_patient_) return std::chrono::seconds(30);
  const Duration least = 48 * swarm.distance + (random_.Below(4) == 0 ? 0 : 60) * swarm.delay_max;
  return least + around_.world.Between(std::chrono::milliseconds(5), swarm.budget_max);
}

// The nemesis rarely hits the short time between a decision and its end.
void TransactionCalls::PerhapsPauseOwnerOf(PartitionId home) {
  if (!around_.swarm.stalls_transactions || random_.Below(8) != 0) return;
  World& world = around_.world;
  world.After(world.Between(Duration::zero(), 8 * around_.swarm.delay_max), [this, home, &world] {
    for (const auto& machine : machines_) {
      if (around_.network.is_calm() || machine->process() == nullptr) continue;
      const node::Replicas* replicas = machine->process()->NodeOf(home).replicas();
      const raft::Replica* replica = replicas != nullptr ? replicas->Find(home) : nullptr;
      if (replica == nullptr || replica->role() != raft::Role::kLeader) continue;
      machine->Pause(world.Between(std::chrono::milliseconds(200), std::chrono::seconds(1)));
    }
  });
}

void TransactionCalls::Judge(const Refusal& refusal) {
  last_refusal_ = refusal;
  around_.world.Trace("transactor", refusal.message);
  const Reason why = refusal.reason;
  const auto field = refusal.metadata.find("field");
  if (field != refusal.metadata.end() && field->second == "draft") return;  // Truth judges that.
  if (why == Reason::kInternal || why == Reason::kBadRequest || why == Reason::kNotOwner ||
      (why == Reason::kDataDamaged && !around_.swarm.damage.strikes()) ||
      why == Reason::kRequestIdReused || why == Reason::kStaleRequest) {
    around_.world.Fail(FailureKind::kWrong, "a transaction is refused: " + refusal.message);
  }
  // However patient its client is, a reservation waits only for a few lapses.
  if (is_patient_ && !refusal.metadata.contains(node::kQueue) &&
      around_.swarm.distance == Duration::zero() && refusal.metadata.contains(node::kBusy)) {
    around_.world.Fail(FailureKind::kNoProgress, "after healing: " + refusal.message);
  }
}

// Only an append may be refused because of the feature level, and only by a node that did not know
// of a sufficient one when it was asked. While the cluster is half upgraded, it must be refused.
void TransactionCalls::JudgeLevel(const node::Operation& operation, bool permitted_logs,
                                  const node::Result& result) {
  const bool appends = std::ranges::any_of(WritesOf(operation), &node::KeyWrite::is_append);
  const auto* refusal = std::get_if<Refusal>(&result);
  if (refusal != nullptr && refusal->reason == Reason::kNodeTooOld &&
      (!appends || permitted_logs)) {
    around_.world.Fail(FailureKind::kWrong, "a transaction is refused: " + refusal->message);
  }
  if (appends && refusal == nullptr && !around_.ledger.Permits(Feature::kEventLogs)) {
    around_.world.Fail(FailureKind::kWrong, "a half-upgraded cluster takes an append");
  }
}

node::RequestId TransactionCalls::DrawId(bool checks_ranges) {
  const Process* process = around_.swarm.is_aged() ? AnyProcess() : nullptr;
  // A jump of a clock can make a partition forget requests. With the base 0, which no shipped
  // client sends, each commit would then be refused after its range check has ended its
  // reservation.
  for (const auto& machine : machines_) {
    if (checks_ranges && is_patient_ && process == nullptr) process = machine->process();
  }
  const uint64_t base = process != nullptr ? process->node().ViewCluster(process->Now()).base : 0;
  return {.client = random_.Next(), .sequence = 1, .base = base};
}

void TransactionCalls::Write(node::Command command, std::function<void(Outcome)> done) {
  WriteForResult(std::move(command),
                 [then = std::move(done)](Outcome outcome, const node::Result&) { then(outcome); });
}

void TransactionCalls::WriteForResult(node::Command command, OnResult done) {
  if (!command.id && random_.Below(4) != 0) command.id = DrawId();
  cache_.Patch(command.mutation);
  Repeat(command, 1, std::move(done));
}

// Only a decision settles a write of which one call may have been applied.
void TransactionCalls::Repeat(const node::Command& command, uint32_t tries, OnResult done) {
  constexpr uint32_t kMostTries = 5;
  Call(command, [this, command, tries, then = std::move(done)](const node::Result& result) {
    if (std::holds_alternative<node::Written>(result)) return then(Outcome::kCommitted, result);
    const auto* refusal = std::get_if<Refusal>(&result);
    // Where a wrong clock has moved a partition's time, only a refusal tells a base that it takes.
    if (refusal != nullptr && refusal->reason == Reason::kBaseTooOld && tries == 1 && is_patient_ &&
        !command.ranges.empty()) {
      node::Command again = command;
      again.id->base = std::strtoull(refusal->metadata.at("base").c_str(), nullptr, 10);
      return Repeat(again, 1, then);
    }
    if (refusal == nullptr || (tries == 1 && refusal->reason != Reason::kOutcomeUnknown)) {
      return then(Outcome::kRefused, result);
    }
    if (!command.id || tries == kMostTries) return then(Outcome::kUnknown, result);
    Repeat(command, tries + 1, then);
  });
}

void TransactionCalls::Persist(const std::function<void(const Then&)>& ask) {
  ++persisting_;
  ask([this, ask](bool has_worked) {
    const Duration pause = around_.world.Between(Duration::zero(), std::chrono::milliseconds(200));
    around_.world.After(pause, [this, ask, has_worked] {
      --persisting_;
      if (!has_worked) Persist(ask);
    });
  });
}

void TransactionCalls::AwaitAll() {
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::minutes(3);
  const auto is_busy = [this] { return persisting_ > 0 || is_waiting(); };
  while (is_busy() && !world.failure() && world.now() < deadline && world.Step()) {
  }
  if (!is_busy()) return;
  world.Fail(FailureKind::kNoProgress,
             fmt::format("after healing {} transactions do not finish: {}",
                         std::max(persisting_, waiting_), last_refusal_.message));
}

}  // namespace kvd::simulation
