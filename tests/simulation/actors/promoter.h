// Makes a prefix a standby, and promotes it twice at once while a node is down, cut off or slow.
// The copy never stops: it keeps deleting the keys that clients write after the promotion.
//
// The rule: once all nodes have confirmed the standby, only the copy's writes are applied. Once
// they have confirmed the promotion, no acknowledged write of a client is erased.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class Promoter {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Promoter(const Surroundings& around, const Machines& machines, uint64_t seed);

  // `recover` waits until the cluster is whole. REQUIRES: it is whole.
  void Run(const std::function<void()>& recover);

 private:
  // Answers may outlive the actor.
  struct Calls {
    uint32_t open = 0;
    std::set<std::string> written;  // The labels of those that were acknowledged.
  };

  void BeginStandby();
  void PromoteUnderFault();
  void WriteBesideTheCopy();
  void Judge();

  void Disturb(Machine& machine);
  void SetStandby(bool is_promoted);
  void Write(const std::string& key, node::KeyWrite::Action action, uint64_t copy_id);
  void EraseAsCopy();
  void Call(node::Operation operation, const std::string& label);

  [[nodiscard]] Process* AnyProcess();
  [[nodiscard]] bool IsConfirmed(uint32_t revision);
  [[nodiscard]] bool IsPresent(const std::string& key) const;
  void Repeat(const std::string& what, const std::function<void()>& step,
              const std::function<bool()>& until);
  void AwaitAnswers();

  const Surroundings& around_;
  Random random_;
  Duration transacts_until_{};
  std::vector<Machine*> members_;
  const std::shared_ptr<Calls> calls_ = std::make_shared<Calls>();
};

}  // namespace kvd::simulation
