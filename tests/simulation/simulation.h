// One run: a cluster is founded and used while faults strike it, then all is healed and it must
// recover, and at the end what clients saw is judged. The same options give the same run.
//
// Threading: a run is one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "tests/simulation/sabotages.h"
#include "tests/simulation/world/swarm.h"
#include "tests/simulation/world/tally.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

struct RunOptions {
  uint64_t seed = 0;
  NemesisKind nemesis = NemesisKind::kFaults;
  std::string_view fault = {};  // See SwarmOptions,
  bool is_long = false;         // for both.
  bool has_redis = false;       // Clients of the Redis port. Its sabotages imply them.
  bool has_bank = true;         // False also leaves out event logs and engines.
  uint32_t max_shards = 0;      // 0: the seed decides.
  const Sabotage* sabotage = nullptr;
  bool prints_trace = false;

  // The run fails if it needs more simulated steps. A long run may take 50 times as many.
  uint64_t max_steps = 50'000'000;

  // Shows how far the run is, to a process that may have to tell of its crash.
  volatile int64_t* now_ns = nullptr;
};

struct RunReport {
  std::optional<Failure> failure = {};
  uint64_t digest = 0;  // Of all that happened and of every disk at the end.
  Tally tally = {};
};

[[nodiscard]] RunReport Run(const RunOptions& options);

}  // namespace kvd::simulation
