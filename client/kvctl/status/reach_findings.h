// What kvctl doctor says about the addresses that it could not reach from its own machine.
//
// Pure. Threading: no shared state.
#pragma once

#include <vector>

#include "client/kvctl/status/diagnosis.h"

namespace kvd::kvctl {

// Of the endpoints that were given to kvctl.
[[nodiscard]] Finding DiagnoseEndpoints(const Examination& found);

// Of the nodes that are up, which other nodes may reach although kvctl does not.
[[nodiscard]] std::vector<Finding> DiagnoseAddresses(const Examination& found);

}  // namespace kvd::kvctl
