// Membership changes of the groups that this node leads, and the messages that their leaders send
// about them. See membership.h for the messages.
//
// Pure functions.
#pragma once

#include <functional>
#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/membership.h"
#include "server/node/replicas/local_replica.h"
#include "server/node/replicas/replicas.h"
#include "server/raft/replica.h"

namespace kvd::node {

// Proposes the membership change `step`, if this node leads the group in the step's term, and
// topology::CheckRemoval() allows it. A leader that the step removes first transfers its
// leadership, if possible. `step` may be malformed.
[[nodiscard]] StepResult TakeStep(Replicas& replicas, const Step& step,
                                  const topology::Health& health, Instant now);

// `load`: what a node has reported last; nullopt: nothing.
[[nodiscard]] topology::NodeHealth HealthOf(const std::optional<Load>& load);

[[nodiscard]] GroupReport ReportOf(const LocalReplica& leader);

// Whether the current configuration is committed and not joint.
[[nodiscard]] bool IsSettled(const raft::Replica& replica);

// Answers `peer`'s report that it lacks a replica. Returns the order to create the replica if it is
// a learner in a group that this node leads, and otherwise nullopt.
[[nodiscard]] std::optional<Create> AnswerTo(const Replicas& replicas, NodeId peer,
                                             const NotHere& not_here);

// Returns a Removal if this node leads the group and the replica is certainly not a member.
[[nodiscard]] std::optional<Removal> AnswerTo(const Replicas& replicas, const Inquiry& inquiry);

// Whether `removal` names a local replica and proves that it was removed.
[[nodiscard]] bool IsProof(const Replicas& replicas, const Removal& removal);

// The round trip to a peer; Duration::max() if it cannot be reached.
using DistanceTo = std::function<Duration(NodeId)>;

// Returns just enough voters for a majority: `replica` and those with the shortest round trips.
// Returns all members during a joint configuration. REQUIRES: `replica` is the leader.
[[nodiscard]] std::vector<raft::ReplicaDescriptor> NearestMajority(const raft::Replica& replica,
                                                                   const DistanceTo& distance_to);

}  // namespace kvd::node
