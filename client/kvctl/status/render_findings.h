// Renders the findings of kvctl doctor.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <vector>

#include "client/kvctl/status/diagnosis.h"

namespace kvd::kvctl {

// A paragraph, or a line of JSON, per finding.
[[nodiscard]] std::string RenderFindings(const std::vector<Finding>& findings, bool colour);
[[nodiscard]] std::string FindingsJson(const std::vector<Finding>& findings);

}  // namespace kvd::kvctl
