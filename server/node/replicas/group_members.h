// How groups that are led here change their members, and what their leaders tell other nodes about
// that. See membership.h for the messages.
//
// Pure functions.
#pragma once

#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/membership.h"
#include "server/node/replicas/local_replica.h"
#include "server/node/replicas/replicas.h"
#include "server/raft/replica.h"

namespace kvd::node {

// Makes the change, if this node leads the group in the step's term. A leader that the step takes
// out transfers its leadership first, if another replica can take it. A step may hold anything.
[[nodiscard]] StepResult TakeStep(Replicas& replicas, const Step& step, Instant now);

// What a leader knows of its group.
[[nodiscard]] GroupReport ReportOf(const LocalReplica& leader);

// Whether the configuration in force is committed, and not joint.
[[nodiscard]] bool IsSettled(const raft::Replica& replica);

// `peer` does not have a replica. What makes it, if it is a learner of a group that is led here;
// else nullopt.
[[nodiscard]] std::optional<Create> AnswerTo(const Replicas& replicas, NodeId peer,
                                             const NotHere& not_here);

// Tells a replica that it was removed, if its group is led here and is sure of that; else nullopt.
[[nodiscard]] std::optional<Removal> AnswerTo(const Replicas& replicas, const Inquiry& inquiry);

// Whether a removal is of a replica here, and proof enough.
[[nodiscard]] bool IsProof(const Replicas& replicas, const Removal& removal);

// The fewest and nearest members that make a majority with `replica`, itself included. All members
// while the voters change. REQUIRES: it leads.
[[nodiscard]] std::vector<raft::ReplicaDescriptor> NearestMajority(
    const raft::Replica& replica, const Replicas::DistanceTo& distance_to);

}  // namespace kvd::node
