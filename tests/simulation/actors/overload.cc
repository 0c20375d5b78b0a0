#include "tests/simulation/actors/overload.h"

#include <algorithm>
#include <utility>

namespace kvd::simulation {
namespace {

using std::chrono::milliseconds;

}  // namespace

void Overload::Begin(Duration time) {
  around_.world.Trace("machine", "has too much to do for " + ForPeople(time));
  until_ = std::max(until_, around_.world.now() + time);
  if (!std::exchange(presses_, true)) Press();
}

void Overload::Press() {
  World& world = around_.world;
  presses_ = world.now() < until_;
  for (const auto& machine : machines_) {
    if (!presses_) {
      machine->SlowDown({});
      continue;
    }
    const bool is_long = world.random().Chance(50'000);
    machine->SlowDown(world.Between({}, is_long ? milliseconds(200) : milliseconds(10)));
    if (world.random().Chance(10'000)) machine->StallDisk(world.Between({}, milliseconds(900)));
  }
  if (presses_) {
    world.After(world.Between(milliseconds(10), milliseconds(100)), [this] { Press(); });
  }
}

}  // namespace kvd::simulation
