// Derives the progress of jobs from the reports of the groups, and the commands that finish them.
// It is the counterpart of reconciler.h, which requests the changes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/topology/command.h"
#include "server/topology/reconciler.h"

namespace kvd::topology {

// Returns the commands that are due, according to the reports of the groups' leaders:
// - FinishJoin: the node is a voter in every group that should have a replica on it;
// - FinishRemoval: no group should have a replica on the node, and no committed configuration does;
// - FinishJob: the job's nodes have joined or left; if it has none, every group is as desired.
// No removal is due until every group has reported to the current leader of the system group. A
// delayed step may add a removed node as a learner again after its group's last report. That is
// harmless: Reconcile() drops the learner. Decide() rejects any commands that have become stale.
[[nodiscard]] std::vector<Command> CommandsDue(const Topology& topology, const Reports& reports);

// Returns a RaiseLevel command if all members support a higher feature level than the topology has.
// `told` holds the levels that members have reported to the current leader of the system group. For
// a member that is not in `told`, the level in its NodeCard is used.
[[nodiscard]] std::optional<RaiseLevel> RiseDue(const Topology& topology,
                                                const std::map<NodeId, uint32_t>& told);

struct JobProgress {
  JobId job;
  uint64_t copies = 0;       // Replicas to add, as computed when the job started.
  uint64_t copies_left = 0;  // Replicas still missing in the job's partitions. May exceed
                             // `copies` if other jobs move these partitions too.
  uint64_t bytes_left = 0;   // What the missing replicas have yet to receive.

  // A partition that the job waits for, and why. One that is blocked by a failure is chosen first.
  // `waiting` is nullopt if only the commands of CommandsDue() remain to be applied.
  struct Waiting {
    PartitionId partition;
    Obstacle obstacle;
  };
  std::optional<Waiting> waiting;
};

// Describes why a job is stuck, as in "n4 is silent; partition 12 waits for it". Empty if the job
// only needs time.
[[nodiscard]] std::string Describe(const JobProgress::Waiting& waiting, const Topology& topology);

// The progress of `job` in the partitions that its nodes join or leave; if it has none, in all
// partitions. `pass` is the latest result of Reconcile().
// REQUIRES: the job has not ended.
[[nodiscard]] JobProgress ProgressOf(const Job& job, const Topology& topology,
                                     const Reports& reports, const Reconciliation& pass);

}  // namespace kvd::topology
