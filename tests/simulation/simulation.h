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
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

struct RunOptions {
  uint64_t seed = 0;
  NemesisKind nemesis = NemesisKind::kFaults;
  std::string_view fault = {};  // See SwarmOptions,
  bool is_long = false;         // for both.
  bool has_redis = false;       // Clients of the Redis port. Its sabotages imply them.
  bool has_bank = true;         // False also leaves out event logs and engines, for older seeds.
  uint32_t max_shards = 0;      // 0: the seed decides.
  const Sabotage* sabotage = nullptr;
  bool prints_trace = false;

  // Shows how far the run is, to a process that may have to tell of its crash.
  volatile int64_t* now_ns = nullptr;
};

struct RunReport {
  std::optional<Failure> failure = {};
  uint64_t digest = 0;  // Of all that happened and of every disk at the end.

  // Operations of clients.
  uint32_t done = 0;
  uint32_t open = 0;
  uint32_t refused = 0;

  uint32_t transactions = 0;  // Committed, with atomic reads and complete backups.
  uint32_t ranges = 0;        // Range checks and pages of snapshots that were judged.
  uint32_t states = 0;        // That atomic watches have shown.
  uint32_t parts = 0;         // That were read and judged.
  uint32_t events = 0;        // That watchers have received.
  uint32_t log_events = 0;    // That readers and followers of event logs have received.
  uint32_t engine_calls = 0;  // Calls of EngineClients that were answered.
  uint32_t jobs = 0;          // That Redis clients have popped.
  uint32_t steps = 0;         // Changes of a group's members.
  uint32_t replication_changes = 0;
  uint32_t processes = 0;
  uint32_t too_hard = 0;  // Histories of keys that were not judged to the end.
};

[[nodiscard]] RunReport Run(const RunOptions& options);

}  // namespace kvd::simulation
