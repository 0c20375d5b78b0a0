// Keeps changing the preferred owner while faults strike: any machine, also one that is down or no
// member, or none. The last preference stays, so the healed cluster has to follow it.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/hash.h"
#include "common/random.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class Preferences {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Preferences(const Surroundings& around, const Machines& machines, uint64_t seed)
      : around_(around), machines_(machines), random_(seed ^ Hash64("preferred owners")) {}

  void Start() {
    const auto mean = static_cast<uint64_t>(around_.swarm.preference_changes_every.count());
    if (mean == 0) return;
    around_.world.After(Duration(random_.Below(2 * mean)), [this] {
      if (is_stopped_) return;
      Change();
      Start();
    });
  }

  void Stop() { is_stopped_ = true; }

 private:
  [[nodiscard]] Machine& AnyMachine() { return *machines_[random_.Below(machines_.size())]; }

  void Change() {
    const OwnerPreference preference{.node = random_.Below(5) == 0 ? "" : AnyMachine().name()};
    Process* asked = AnyMachine().process();
    if (asked == nullptr) return;
    around_.world.Trace("operator", "prefers " + preference.ToString());
    asked->Call(node::Administer{node::SetPreference{preference}}, std::chrono::seconds(2),
                [](const auto& /*answer*/) {});
  }

  const Surroundings& around_;
  const Machines& machines_;
  Random random_;
  bool is_stopped_ = false;
};

}  // namespace kvd::simulation
