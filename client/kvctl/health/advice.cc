#include "client/kvctl/health/advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

namespace kvd::kvctl {

std::string AdviceOnDamage(const std::string& node, uint32_t replication) {
  return fmt::format(
      "look at the disk of {}; {}", node,
      replication >= 3
          ? "it copies its data anew, or kvctl status says what it waits for"
          : "there are too few replicas to mend it: try a backup now, as it may not start again; "
            "then restore a backup, or stop it and see what is lost with kvd recover --unreadable");
}

std::string AdviceOnExpiredCertificate(const std::string& node) {
  return fmt::format(
      "kvctl cert issue node/{0} --config CLUSTER-FILE --renew, then copy the new certificate and "
      "key to {0}, which needs no restart",
      node);
}

std::string HowToGetThreeReplicas(const client::ClusterStatus& status) {
  const char* steps = "kvctl help join";
  if (status.replication_wished < 3) {
    steps = status.nodes.size() < 3 ? "kvctl help join, then kvctl replicas 3" : "kvctl replicas 3";
  }
  return fmt::format("three nodes and three replicas bear the loss of any one: {}", steps);
}

std::string Listed(const std::vector<std::string>& names) {
  constexpr size_t kShown = 3;
  if (names.size() == 1) return names[0];
  if (names.size() > kShown + 1) {
    const std::vector<std::string> first(names.begin(), names.begin() + kShown);
    return fmt::format("{} and {} others", fmt::join(first, ", "), names.size() - kShown);
  }
  return fmt::format("{} and {}", fmt::join(names.begin(), names.end() - 1, ", "), names.back());
}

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
