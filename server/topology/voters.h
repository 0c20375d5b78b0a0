// Chooses the voters of the system group, spread over zones. With up to 3 nodes, every node votes.
// With 4 to 6 nodes there are 3 voters, and with more there are 5, so one or two may fail. More
// voters would be costly: each votes on every topology change and gets all reports of silent nodes.
//
// A joining node can be a voter at once. The system group holds only the topology, which is copied
// quickly. Waiting for the node's partitions could leave the group short of a voter for hours.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <vector>

#include "server/topology/topology.h"

namespace kvd::topology {

[[nodiscard]] size_t VotersFor(size_t nodes);

// Chooses voters among the members that are not leaving, and returns them in order of id. Covers as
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
