// What a process does with its disk before it serves: what daemon::Instance does, on the twins.
//
// Threading: one world, one thread.
#pragma once

#include <span>

#include "common/random.h"
#include "common/status.h"
#include "server/node/replicas/recovery.h"
#include "server/partition/state_machines.h"
#include "tests/simulation/world/disk.h"

namespace kvd::simulation {

// Counts the incarnation, and puts together what log and data hold.
[[nodiscard]] StatusOr<node::Recovery> RecoverFrom(Disk& disk,
                                                   std::span<partition::StateMachines> machines,
                                                   Random& random);

}  // namespace kvd::simulation
