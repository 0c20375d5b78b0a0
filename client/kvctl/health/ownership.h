// Decides which partitions are served, and by whom. ring, status and doctor all go by this, so they
// cannot disagree.
//
// The ring that a node reports is not enough. It lists the replicas that should exist, which differ
// from the voters during a job. A node that is cut off from an owner may also not know who that is.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>

#include "client/answers.h"
#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// The survey's ring, with the owners that other nodes know better. A partition that is not served
// is `leaderless`. nullopt if the survey has no ring.
[[nodiscard]] std::optional<client::Ring> CurrentRing(const Survey& survey);

// Whether `partition` has an owner that the answering node reaches.
[[nodiscard]] bool HasKnownOwner(const client::Ring& ring, const client::RingPartition& partition);

// Whether it is served, but the answering node does not know by whom, or reaches the owner only
// through another node.
[[nodiscard]] inline bool HasUnknownOwner(const client::Ring& ring,
                                          const client::RingPartition& partition) {
  return !partition.leaderless && !HasKnownOwner(ring, partition);
}

// The number of partitions whose keys are refused for lack of an owner.
[[nodiscard]] uint64_t CountUnserved(const Survey& survey);

// The number of partitions of which `node` is the only voter.
[[nodiscard]] uint64_t CountOnlyReplicas(const Survey& survey, const client::NodeStatus& node);

// The survey's status, in which each node owns what CurrentRing() says.
[[nodiscard]] client::ClusterStatus WithCurrentOwners(const Survey& survey);

}  // namespace kvd::kvctl
