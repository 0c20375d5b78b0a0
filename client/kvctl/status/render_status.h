// The state of the cluster on one screen, and as an object.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/answers.h"
#include "client/kvctl/status/health.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

[[nodiscard]] Tint TintOf(client::NodeState state);

// How many jobs are under way; nullopt if nobody could say.
using JobCount = std::optional<uint64_t>;

// The summary, the problems with what they mean and what to do next, the nodes as NodesTable().
[[nodiscard]] std::string RenderStatus(const client::ClusterStatus& status, const Health& health,
                                       JobCount jobs, bool colour, size_t columns = kAnyWidth);
[[nodiscard]] std::string StatusJson(const client::ClusterStatus& status, const Health& health,
                                     JobCount jobs);

// The nodes as a table, of which `columns` see what matters most; or as an object each.
[[nodiscard]] std::string NodesTable(const client::ClusterStatus& status, bool colour,
                                     size_t columns = kAnyWidth);
[[nodiscard]] std::string NodesJson(const client::ClusterStatus& status);

}  // namespace kvd::kvctl
