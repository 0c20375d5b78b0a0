#include "client/kvctl/health/partition_list.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/answers.h"

namespace kvd::kvctl {

std::string PartitionListText(std::vector<PartitionId> partitions) {
  constexpr size_t kMostListed = 4;
  const bool has_system = std::erase(partitions, client::kSystemPartition) > 0;
  if (partitions.empty()) return has_system ? "the system group" : "no partition";
  std::ranges::sort(partitions);
  std::vector<uint32_t> listed;
  for (const PartitionId partition : partitions) {
    if (listed.size() < kMostListed) listed.push_back(partition.value);
  }
  const char* rest = has_system ? " and the system group" : "";
  if (listed.size() < partitions.size()) {
    return fmt::format("{} partitions ({}, ...){}", partitions.size(), fmt::join(listed, ", "),
                       rest);
  }
  return fmt::format("partition{} {}{}", listed.size() == 1 ? "" : "s", fmt::join(listed, ", "),
                     rest);
}

nlohmann::ordered_json PartitionListJson(const std::vector<PartitionId>& partitions) {
  auto numbers = nlohmann::ordered_json::array();
  for (const PartitionId partition : partitions) numbers.push_back(partition.value);
  return numbers;
}

}  // namespace kvd::kvctl
