// Names the nodes that have found their disk or their link much slower than those of their peers.
// checks.h declares the check, CheckSlowNodes().
//
// Pure. Threading: no shared state.
#pragma once

#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// Whether the node says that it is slow, and was heard recently enough for that to hold.
[[nodiscard]] bool IsSlow(const client::NodeStatus& node);

}  // namespace kvd::kvctl
