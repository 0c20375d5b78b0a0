// Revokes a client while one node is cut off or down. The client goes on writing through that node,
// which judges it as its gateway would: by the topology that it has. None of these writes may be
// applied, whenever the node returns, and whatever it owns then.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class Revoker {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Revoker(const Surroundings& around, const Machines& machines, uint64_t seed);

  // `recover` waits until the cluster is whole. REQUIRES: it is whole.
  void Run(const std::function<void()>& recover);

 private:
  [[nodiscard]] bool CanSpareANode() const;
  void TakeAway();
  void Revoke();
  void BringBack();
  void WriteIfAdmitted();
  void Judge();

  [[nodiscard]] bool DoOthersServeAll() const;
  void RunUntil(const std::string& what, const std::function<bool()>& holds);

  const Surroundings& around_;
  Random random_;
  std::vector<Machine*> others_;
  Machine* away_ = nullptr;
  std::vector<std::string> keys_;  // That the revoked client has tried to write.
};

}  // namespace kvd::simulation
