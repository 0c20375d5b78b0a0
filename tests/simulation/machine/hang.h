// A part of a process that can hang while the others go on, as a thread does whose file hangs.
//
// Threading: one world, one thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include "tests/simulation/world/life.h"

namespace kvd::simulation {

class Hang {
 public:
  Hang(World& world, Life& life) : world_(world), life_(life) {}

  // Zero ends the hang.
  void LastFor(Duration time) { until_ = world_.now() + time; }
  [[nodiscard]] bool lasts() const { return world_.now() < until_; }

  // As Life::After(), but the action also waits for the end of a hang.
  void After(Duration delay, World::Action action) {
    constexpr Duration kLookEvery = std::chrono::milliseconds(100);
    life_.After(delay, [=, this, due = std::move(action)]() mutable {
      lasts() ? After(std::min(until_ - world_.now(), kLookEvery), std::move(due)) : due();
    });
  }

 private:
  World& world_;
  Life& life_;
  Duration until_{};
};

// The parts of one shard.
struct Hangs {
  Hangs(World& world, Life& life) : applier(world, life), readers(world, life), loop(world, life) {}

  Hang applier;
  Hang readers;
  Hang loop;
};

}  // namespace kvd::simulation
