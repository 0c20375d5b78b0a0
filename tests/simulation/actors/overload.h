// Machines that have too much to do, as when all of them are one computer: for a while every
// process comes late to whatever it is asked, now a little and now by a lot, and disks hold up a
// write now and then.
//
// Threading: one world, one thread.
#pragma once

#include <memory>
#include <vector>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class Overload {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Overload(const Surroundings& around, Machines& machines) : around_(around), machines_(machines) {}

  // It ends by itself after `time`, or with End().
  void Begin(Duration time);
  void End() { until_ = around_.world.now(); }

 private:
  void Press();

  const Surroundings& around_;
  Machines& machines_;
  Duration until_{};
  bool presses_ = false;
};

}  // namespace kvd::simulation
