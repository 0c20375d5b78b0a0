// What kvctl doctor says about certificates that expire soon.
//
// Pure. Threading: no shared state.
#pragma once

#include <vector>

#include "client/kvctl/status/diagnosis.h"

namespace kvd::kvctl {

// At most one finding each for nodes, authorities and clients. Empty if no node has reported.
[[nodiscard]] std::vector<Finding> DiagnoseCertificates(const Examination& found);

}  // namespace kvd::kvctl
