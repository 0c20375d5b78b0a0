// What `prefer`, `status`, `ring` and `doctor` say about preferred owners.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "client/answers.h"

namespace kvd::kvctl {

// Why no preferred node can own anything, such as "n1 is down". Empty if one can, or none is named.
[[nodiscard]] std::string WhyPassedOver(const OwnerPreference& preference,
                                        const client::ClusterStatus& status);

// The partitions that have no replica on a preferred node. 0 without a preference.
[[nodiscard]] size_t CountLeftOut(const OwnerPreference& preference, const client::Ring& ring);

// The partitions whose owner is not the first fit node of their list.
[[nodiscard]] size_t CountOwnersToMove(const client::Ring& ring,
                                       const client::ClusterStatus& status);

// "preferred owner: node n1", and what it owns if that is not all. REQUIRES: there is a
// preference.
[[nodiscard]] std::string DescribePreference(const client::ClusterStatus& status);

// Adds `preferred_node` or `preferred_zone`, or neither.
void AddPreference(const OwnerPreference& preference, nlohmann::ordered_json& object);

}  // namespace kvd::kvctl
