// Asks for one replica of each key while the replica that would stay is damaged, and its node knows
// that. The node may crash meanwhile. The job must wait, and is then aborted, as its reason
// advises. rules/sound_copies.h judges the steps.
//
// Threading: one world, one thread.
#pragma once

#include <functional>
#include <string>

#include "tests/simulation/actors/bit_rot.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class FewerReplicas {
 public:
  FewerReplicas(const Surroundings& around, const BitRot::Machines& machines, BitRot& rot)
      : around_(around), machines_(machines), rot_(rot) {}

  // Returns whether it took place. REQUIRES: the cluster is healthy.
  [[nodiscard]] bool Run();

 private:
  // nullptr if no replica that would stay has a value.
  [[nodiscard]] Machine* DamageOneThatStays();
  void AskUntil(const node::Administer& request, const std::function<bool()>& is_granted,
                const std::string& failure);

  const Surroundings& around_;
  const BitRot::Machines& machines_;
  BitRot& rot_;
};

}  // namespace kvd::simulation
