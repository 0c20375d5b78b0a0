// Decides the two questions of `wait`: whether a node may stop, and whether a cluster is ready.
//
// A node may stop if every partition and the system group keep a majority of complete replicas
// without it. A replica counts only if no member says anything against its node. What the survey
// does not show counts against the stop. No node tells kvctl who votes in the system group, so
// every incomplete member is taken to be one of its voters.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/kvctl/health/obstacle.h"
#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// Returns nullopt if `node` may stop. The survey needs `ring` and `paths`. Unless every replica is
// complete, it also needs `moving` and `jobs`.
[[nodiscard]] std::optional<Obstacle> WhyNotStop(const Survey& survey, const std::string& node);

// Returns nullopt if the cluster is healthy and has at least `nodes` members. The survey needs
// `paths`. A path whose ends kvctl could not ask is no obstacle here.
[[nodiscard]] std::optional<Obstacle> WhyNotReady(const Survey& survey, uint64_t nodes);

// The same decisions without the paths. While these find an obstacle, a test of the paths is
// useless. They never suffice to pass a check.
[[nodiscard]] std::optional<Obstacle> WhyNotSpare(const Survey& survey, const std::string& node);
[[nodiscard]] std::optional<Obstacle> WhyNotWhole(const client::ClusterStatus& status,
                                                  uint64_t nodes);

}  // namespace kvd::kvctl
