// The sabotages that the simulator must notice. A sabotage breaks one rule of common/sabotage.h,
// under a workload in which that rule matters.
//
// Pure values.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "common/sabotage.h"
#include "tests/simulation/world/swarm.h"

namespace kvd::simulation {

// What a sabotaged run has besides gets, puts and scans. It gets only the features that it needs,
// which keeps the search for a seed short.
struct Workload {
  // The nemesis under which the test looks for the bug. kvsim takes it from --nemesis instead.
  NemesisKind nemesis = NemesisKind::kFaults;

  // The faults that every seed has, for a rule that matters only under them. See SwarmOptions.
  std::string_view fault = {};

  bool snapshot_scans = false;
  bool watches = false;
  bool transactions = false;
  bool parts = false;
  bool ranges = false;
  bool leases = false;
  bool atomic_pages = false;
  bool named_keys = false;
  bool appends = false;
  bool engines = false;
  bool redis = false;
};

struct Sabotage {
  Rule rule;

  // The argument of `kvsim --sabotage`.
  std::string_view name;

  // A seed that notices the bug. A change of the simulator or of the product can give the seed
  // another run. sabotage_test then searches, and prints the seed to put here.
  uint64_t known_seed;

  Workload workload = {};
};

[[nodiscard]] std::span<const Sabotage> Sabotages();

// Returns null if no sabotage has this name.
[[nodiscard]] const Sabotage* FindSabotage(std::string_view name);

}  // namespace kvd::simulation
