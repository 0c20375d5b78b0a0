// How the clients of transactions reach the cluster: at any node, with answers that may get lost.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/actors/value_cache.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/support/append_history.h"

namespace kvd::simulation {

class TransactionCalls {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;
  using Outcome = testing::AppendTransaction::Outcome;
  using Then = std::function<void(bool has_worked)>;

  TransactionCalls(const Surroundings& around, Machines& machines, Random& random, uint64_t seed)
      : around_(around), machines_(machines), random_(random), cache_(seed) {}

  // One call. A lost answer is the refusal OUTCOME_UNKNOWN.
  void Call(node::Operation operation, std::function<void(const node::Result&)> done);

  // Most writes get a request id, and are repeated a few times while their outcome is unknown.
  void Write(node::Command command, std::function<void(Outcome)> done);

  // Like Write(), but `done` also gets the answer to the last call.
  using OnResult = std::function<void(Outcome, const node::Result&)>;
  void WriteForResult(node::Command command, OnResult done);

  [[nodiscard]] node::RequestId DrawId(bool checks_ranges = false);

  // Repeats `ask` until it has worked. AwaitAll() runs the world until that, and until all calls
  // are answered, and fails it if that takes minutes.
  void Persist(const std::function<void(const Then&)>& ask);
  void AwaitAll();

  // From now on calls have time enough to wait for all others, so a busy key is a deadlock.
  void BePatient() { is_patient_ = true; }

  [[nodiscard]] bool is_waiting() const { return waiting_ > 0; }
  [[nodiscard]] const Refusal& last_refusal() const { return last_refusal_; }

 private:
  void Deliver(node::Operation operation, const std::function<void(node::Result)>& reply);
  [[nodiscard]] Duration DrawBudget();
  void PerhapsPauseOwnerOf(PartitionId home);
  void Judge(const Refusal& refusal);
  void JudgeLevel(const node::Operation& operation, bool permitted_logs,
                  const node::Result& result);
  void Repeat(const node::Command& command, uint32_t tries, OnResult done);
  [[nodiscard]] Process* AnyProcess() {
    return machines_[random_.Below(machines_.size())]->process();
  }

  const Surroundings& around_;
  Machines& machines_;
  Random& random_;
  ValueCache cache_;
  uint32_t waiting_ = 0;
  uint32_t persisting_ = 0;
  bool is_patient_ = false;
  Refusal last_refusal_;
};

}  // namespace kvd::simulation
