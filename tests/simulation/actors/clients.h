// Those who use the cluster: each asks one thing after another of any node, and notes what it saw.
// Answers may get lost, and nobody waits for ever. Some name their operations (request ids), and
// ask again under the same name until they know what came of it.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/actors/expiring_keys.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/rules/history.h"

namespace kvd::simulation {

// Returns what a get or a write does to each of its keys, as the history has it.
[[nodiscard]] std::vector<Op> OpsOf(const node::Operation& operation);

// Ends `op` with an answer that is no refusal.
void NoteAnswer(Op& op, const node::Answer& answer, Duration now);

class Clients {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Clients(const Surroundings& around, Machines& machines);
  ~Clients();

  // They ask from now on, until Stop(). Who repeats an operation then goes on until it knows.
  void Start();
  void Stop() { stopped_ = true; }

  // Lets time pass until nobody waits for an answer.
  void Await();

  // Asks `machine` once, as nobody in particular. A put writes a value never written before.
  // With `waits_once` it asks again after the wait that an overloaded node names.
  void Ask(Machine& machine, const std::string& key, OpKind kind, Duration budget,
           bool waits_once = false);

  // Keys that are put and deleted, and keys that are counted with.
  [[nodiscard]] const std::vector<std::string>& registers() const { return registers_; }
  [[nodiscard]] const std::vector<std::string>& counters() const { return counters_; }

  // Further keys of both kinds, which expire.
  [[nodiscard]] const std::vector<std::string>& expiring() const { return expiring_.keys(); }

  // Asked and not yet answered or given up.
  [[nodiscard]] uint32_t waiting() const { return waiting_; }
  [[nodiscard]] const std::vector<Op>& history() const { return history_; }

  // The last refusal, for messages.
  [[nodiscard]] const std::string& last_refusal() const { return last_refusal_; }

 private:
  struct Client;
  struct Asked;
  using AskedPtr = std::shared_ptr<Asked>;

  void NameKeys();
  void ThinkAndAsk(Client& client);
  void AskSomething(Client& client);
  [[nodiscard]] node::Operation DrawOperation(Client& client);
  [[nodiscard]] node::Operation DrawBatch(const std::string& key);
  [[nodiscard]] node::Operation DrawConditional(const Client& client, const std::string& key);
  [[nodiscard]] std::string NewValue();
  [[nodiscard]] bool MustLearnOutcome(const node::Operation& operation) const;
  void Name(Client& client, Asked& asked);
  [[nodiscard]] uint64_t AskForBase();
  [[nodiscard]] bool TakeNamedBase(Asked& asked, const Refusal& refusal);

  void Begin(const AskedPtr& asked, Machine& machine);
  void Try(const AskedPtr& asked, Machine& machine);
  void Deliver(Machine& machine, const AskedPtr& asked, uint32_t attempt);
  void Answered(const AskedPtr& asked, uint32_t attempt, const std::optional<node::Answer>& answer);
  void NoteResult(Asked& asked, const node::Answer& answer);
  void Lost(const AskedPtr& asked, uint32_t attempt);
  void Refused(const AskedPtr& asked, uint32_t attempt, bool maybe_applied);
  void End(const AskedPtr& asked);
  [[nodiscard]] Machine& AnyMachine();

  const Surroundings& around_;
  Machines& machines_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::string> registers_;
  std::vector<std::string> counters_;
  std::map<std::string, std::string> siblings_;  // Another key in the partition of a register.
  ExpiringKeys expiring_{around_};
  std::vector<Op> history_;
  uint64_t last_id_ = 0;
  uint32_t waiting_ = 0;
  bool stopped_ = false;
  std::string last_refusal_;
};

}  // namespace kvd::simulation
