// Decides whether a cluster accepts the name of an event log, and the appends of a write.
//
// Pure functions.
#pragma once

#include <optional>
#include <string_view>

#include "common/refusal.h"
#include "server/node/core/operation.h"
#include "server/node/core/settings.h"
#include "server/topology/topology.h"

namespace kvd::node {

// Returns why no event log can have this name, or nullopt.
[[nodiscard]] std::optional<Refusal> RefuseLogName(std::string_view log,
                                                   const topology::Topology& cluster,
                                                   const RequestLimits& limits);

// Returns why the cluster takes no appends yet, or nullopt. Only the asked node judges this,
// because the owner may not have heard of the newest feature level.
[[nodiscard]] std::optional<Refusal> RefuseAppendsUntilUpgraded(const topology::Topology& cluster);

// Checks the names of the logs, the order of the items, and that no other item writes into a log.
[[nodiscard]] std::optional<Refusal> RefuseAppends(const partition::Mutation& mutation,
                                                   const topology::Topology& cluster,
                                                   const RequestLimits& limits);

}  // namespace kvd::node
