// Implements --check-access: shows what the rules of a cluster file allow a client. It uses the
// same code as a serving node.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "config/cluster_file.h"

namespace kvd::daemon {

// Returns one line for the cluster and one per key prefix in the rules, or only one for `key`. Each
// line names the deciding rule. `identity` is the URI of a certificate, or "client/NAME".
[[nodiscard]] std::string DescribeAccess(const config::ClusterFile& file,
                                         const std::string& identity,
                                         const std::optional<std::string>& key);

// Returns a note on what else decides about access in a running cluster. It may be empty.
[[nodiscard]] std::string DescribeWhatFileOmits(const config::ClusterFile& file);

}  // namespace kvd::daemon
