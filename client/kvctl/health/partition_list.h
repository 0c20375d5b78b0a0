// Lists of partitions in sentences and in JSON. They may include client::kSystemPartition.
//
// Pure. Threading: no shared state.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "common/types.h"

namespace kvd::kvctl {

// "partition 3", "partitions 3, 7 and the system group", "40 partitions (0, 1, 2, 3, ...)".
[[nodiscard]] std::string PartitionListText(std::vector<PartitionId> partitions);

// An array of their numbers.
[[nodiscard]] nlohmann::ordered_json PartitionListJson(const std::vector<PartitionId>& partitions);

}  // namespace kvd::kvctl
