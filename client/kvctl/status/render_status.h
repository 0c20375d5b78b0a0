// Renders the state of the cluster as one screen of text, and as JSON.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/health/health.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

[[nodiscard]] Tint TintOf(client::NodeState state);
[[nodiscard]] std::string StateText(client::NodeState state, Duration silent);  // "down 4m12s"

// The number of jobs in progress; nullopt if it is not known.
using JobCount = std::optional<uint64_t>;

// The page of kvctl status: a summary, the problems with consequences and advice, and NodesTable().
[[nodiscard]] std::string RenderStatus(const client::ClusterStatus& status, const Health& health,
                                       JobCount jobs, bool colour, size_t columns = kAnyWidth);
[[nodiscard]] std::string StatusJson(const client::ClusterStatus& status, const Health& health,
                                     JobCount jobs);

// The page of kvctl doctor: a paragraph, or a line of JSON, per finding.
[[nodiscard]] std::string RenderFindings(const std::vector<Finding>& findings, bool colour);
[[nodiscard]] std::string FindingsJson(const std::vector<Finding>& findings);

// A table that drops minor columns to fit into `columns`, or a line of JSON per node.
[[nodiscard]] std::string NodesTable(const client::ClusterStatus& status, bool colour,
                                     size_t columns = kAnyWidth);
[[nodiscard]] std::string NodesJson(const client::ClusterStatus& status);

}  // namespace kvd::kvctl
