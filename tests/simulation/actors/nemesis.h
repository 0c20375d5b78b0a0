// Whoever strikes the cluster, as often and as hard as the swarm says.
//
// Threading: one world, one thread.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "tests/simulation/actors/bit_rot.h"
#include "tests/simulation/actors/overload.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class Nemesis {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Nemesis(const Surroundings& around, Machines& machines, Overload& overload, BitRot& rot)
      : around_(around), machines_(machines), overload_(overload), rot_(rot) {}

  void Start();

  // Ends all faults: the network is whole and quick, every machine runs and has room.
  void Heal();

 private:
  void Repeat(const Plague& plague, const std::function<void(Duration)>& strike);
  void CutNetwork(Duration time);
  void CutPair(Duration time);
  void HealNetworkAfter(Duration time);
  void CrashWhileFounding();
  void CrashSome(Duration down);
  void SlowDown(Duration lag);
  void FillDisk(Duration time);
  [[nodiscard]] Machine& AnyMachine();

  const Surroundings& around_;
  Machines& machines_;
  Overload& overload_;
  BitRot& rot_;
  bool healed_ = false;
};

}  // namespace kvd::simulation
