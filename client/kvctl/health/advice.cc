#include "client/kvctl/health/advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/text.h"

namespace kvd::kvctl {

std::optional<ClusterAdvice> AdviceOnHeldUpgrade(const client::ClusterStatus& status) {
  std::vector<std::string> holders;
  uint32_t level = UINT32_MAX;
  for (const client::NodeStatus& node : status.nodes) {
    if (!node.load || node.load->held_feature_level == 0) continue;
    holders.push_back(node.name);
    level = std::min(level, node.load->held_feature_level);
  }
  if (holders.empty()) return std::nullopt;
  return ClusterAdvice{
      .what = fmt::format("the upgrade is held at feature level {} by {}", level,
                          fmt::join(holders, ", ")),
      .meaning = "nodes can go back to a release of that level, and newer features are refused",
      .next =
          "to finish the upgrade, restart each node that holds it without "
          "KVD_MAX_FEATURE_LEVEL or --max-feature-level"};
}

std::optional<ClusterAdvice> AdviceOnFewReplicas(const client::ClusterStatus& status) {
  if (status.replication_wished >= 3 || status.nodes.size() < 3) return std::nullopt;
  return ClusterAdvice{
      .what = fmt::format("each key has only {}", Plural(status.replication, "replica")),
      .meaning = "the loss of one node stops the keys it holds",
      .next = HowToGetThreeReplicas(status)};
}

std::string HowToGetThreeReplicas(const client::ClusterStatus& status) {
  const char* steps = "kvctl help join";
  if (status.replication_wished < 3) {
    steps = status.nodes.size() < 3 ? "kvctl help join, then kvctl replicas 3" : "kvctl replicas 3";
  }
  return fmt::format("three nodes and three replicas bear the loss of any one: {}", steps);
}

}  // namespace kvd::kvctl
