// Whether a machine has cleared up what has expired, although nobody asks for these keys.
//
// Threading: one world, one thread.
#pragma once

#include <string>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

// A key or an entry of the expiry index that has yet to go. Empty: there is none, and the replicas
// store exactly the keys of the truth. REQUIRES: the cluster is whole.
[[nodiscard]] std::string FindLeftover(const Surroundings& around, Machine& machine);

}  // namespace kvd::simulation
