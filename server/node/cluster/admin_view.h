// Converts plans, jobs and groups to the views that operators see, with node names in place of ids.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>

#include "server/node/cluster/job_watch.h"
#include "server/node/core/admin.h"
#include "server/topology/job_progress.h"
#include "server/topology/plan.h"
#include "server/topology/topology.h"

namespace kvd::node {

// The name of a current or a removed member.
[[nodiscard]] std::string NameIn(const topology::Topology& topology, NodeId node);

// Describes the plan from `before` to `after`. `bytes_per_second`: transfer rate per receiver.
[[nodiscard]] PlanView ViewOf(const topology::Plan& plan, const topology::Topology& before,
                              const topology::Topology& after, uint64_t bytes_per_second);

// Describes a job. `progress` is nullopt unless the job is running and its progress is known.
[[nodiscard]] JobView ViewOf(const topology::Job& job, const topology::Topology& topology,
                             const std::optional<topology::JobProgress>& progress,
                             const JobWatch::Pace& pace);

// Describes a group. `report` is the latest report of its leader, or nullptr. `obstacle` is what
// keeps the group from reaching its desired placement, if anything does.
[[nodiscard]] GroupView ViewOf(PartitionId partition, const topology::Topology& topology,
                               const topology::GroupReport* report,
                               const std::optional<topology::Obstacle>& obstacle);

}  // namespace kvd::node
