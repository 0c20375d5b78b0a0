// Says what to do about the members that are down. It advises to start a node only if it is not
// known to run, and to give one up only if no key depends on it. link_faults.h has the advice for
// the nodes that run.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// The next steps. `lacks_owners`: some partition is not served for lack of an owner.
[[nodiscard]] std::vector<std::string> AdviceOnAbsentNodes(const Survey& survey, bool lacks_owners);

// The next step for a node that runs with an empty data directory under the name of a member.
[[nodiscard]] std::string AdviceOnEmptyNode(const std::string& node);

[[nodiscard]] std::string AdviceOnExpiredCertificate(const std::string& node);

// Suggests a name for a new node: "n4" after "n3".
[[nodiscard]] std::string NextName(const client::ClusterStatus& status);

}  // namespace kvd::kvctl
