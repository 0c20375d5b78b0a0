// The rule that no step drops the last sound copy of a group. It goes by what is on the disks, and
// not by what any node believes.
//
// Threading: one world, one thread.
#pragma once

#include "server/node/node.h"
#include "tests/simulation/rules/consensus.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

// Ends the run if a leader on `node` proposes, in `effects`, to remove a voter whose data is sound,
// although the data of all voters that stay is damaged.
void CheckSoundCopies(World& world, const Consensus& consensus, const node::Node& node,
                      const node::Effects& effects);

}  // namespace kvd::simulation
