// Keeps clients from writing a standby, and its copy from writing after the promotion.
//
// Every node on a write's way judges it by its own topology, and the owner again when it proposes
// the write or decides the transaction. Once all nodes have a revision, no log therefore gets a
// write that it forbids. Expiry and the last steps of a decided transaction are not judged.
//
// Pure functions.
#pragma once

#include <optional>

#include "common/refusal.h"
#include "common/standby.h"
#include "server/partition/command.h"
#include "server/topology/topology.h"

namespace kvd::node {

// If false, RefuseForStandbys() need not be asked.
[[nodiscard]] inline bool MayConcernStandbys(const partition::Command& command,
                                             const topology::Topology& topology) {
  return topology.standbys.revision != 0 || command.copy_id != 0;
}

// Checks of keys, and the messages of the Redis port, pass.
[[nodiscard]] std::optional<Refusal> RefuseForStandbys(const partition::Command& command,
                                                       const topology::Topology& topology);

[[nodiscard]] std::optional<Refusal> RefuseMalformedStandby(const Standby& standby);

}  // namespace kvd::node
