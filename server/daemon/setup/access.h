// What the rules of a cluster file allow a client, for the people who write them: --check-access.
// It asks the same code as a node that serves.
//
// Pure. Threading: values.
#pragma once

#include <optional>
#include <string>

#include "config/cluster_file.h"

namespace kvd::daemon {

// One line for the cluster and one for each sort of keys that the rules tell apart, with the rule
// that decides; or for `key` alone. `identity`: the URI of a certificate, or "client/NAME".
[[nodiscard]] std::string DescribeAccess(const config::ClusterFile& file,
                                         const std::string& identity,
                                         const std::optional<std::string>& key);

}  // namespace kvd::daemon
