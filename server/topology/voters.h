// Chooses the voters of the system group, spread over zones: all nodes of up to 3, 3 of up to 6,
// and 5 of 7 or more. That tolerates the loss of one or two voters. More would be costly, because
// each votes on every change of the topology and receives all reports of silent nodes.
//
// A joining node can be a voter at once. The group's single value is copied quickly, while the
// node's partitions may take hours, during which the group would lack a voter.
//
// Pure. Threading: values.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <vector>

#include "server/topology/topology.h"

namespace kvd::topology {

// How many voters a cluster of `nodes` has.
[[nodiscard]] size_t VotersFor(size_t nodes);

// Chooses voters among the members that take replicas, and returns them in order of id. Covers as
// many zones as possible, and breaks ties in favor of the current voters (`present`). Members in
// `down` are chosen last. Empty if all members are leaving.
[[nodiscard]] std::vector<NodeId> ChooseVoters(const std::vector<Member>& members,
                                               const std::set<NodeId>& present,
                                               const std::set<NodeId>& down);

// The voters that `topology` should have, given the members that are `down`; nullopt if no change
// is needed. A voter that is down keeps its vote until a live member can take over.
[[nodiscard]] std::optional<std::vector<NodeId>> VotersDue(const Topology& topology,
                                                           const std::set<NodeId>& down);

}  // namespace kvd::topology
