// The next steps, and the lists of nodes and partitions, that several checks or commands share.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "client/answers.h"

namespace kvd::kvctl {

// The next step for a node that cannot read some of its data.
[[nodiscard]] std::string AdviceOnDamage(const std::string& node, uint32_t replication);

[[nodiscard]] std::string AdviceOnExpiredCertificate(const std::string& node);

// The next step of a cluster that has fewer than three replicas.
[[nodiscard]] std::string HowToGetThreeReplicas(const client::ClusterStatus& status);

// "n1", "n1 and n2", "n1, n2, n3 and 4 others". REQUIRES: `names` is not empty.
[[nodiscard]] std::string Listed(const std::vector<std::string>& names);

// "partition 3", "partitions 3, 7 and the system group", "40 partitions (0, 1, 2, 3, ...)".
[[nodiscard]] std::string PartitionListText(std::vector<PartitionId> partitions);

// An array of their numbers.
[[nodiscard]] nlohmann::ordered_json PartitionListJson(const std::vector<PartitionId>& partitions);

}  // namespace kvd::kvctl
