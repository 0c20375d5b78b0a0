#include "client/kvctl/health/advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/text.h"

namespace kvd::kvctl {
namespace {

std::optional<ClusterAdvice> AdviceOnUnheardHolder(const client::ClusterStatus& status) {
  const auto node = std::ranges::find_if(
      status.nodes, [&](const client::NodeStatus& each) { return MayHoldUpgrade(status, each); });
  if (node == status.nodes.end()) return std::nullopt;
  return ClusterAdvice{
      .what = fmt::format("{} keeps the cluster at feature level {}, because it holds the upgrade "
                          "or runs an older release",
                          node->name, node->feature_level),
      .meaning = "newer features are refused",
      .next = fmt::format("to keep the way back, let another node hold the upgrade before {} is "
                          "removed or replaced: KVD_MAX_FEATURE_LEVEL={}",
                          node->name, node->feature_level)};
}

}  // namespace

bool MayHoldUpgrade(const client::ClusterStatus& status, const client::NodeStatus& node) {
  return !node.load && node.feature_level != 0 && status.waiting_for.empty() &&
         std::ranges::any_of(status.nodes, [&](const client::NodeStatus& other) {
           return other.feature_level > node.feature_level;
         });
}

std::optional<ClusterAdvice> AdviceOnHeldUpgrade(const client::ClusterStatus& status) {
  std::vector<std::string> holders;
  uint32_t level = UINT32_MAX;
  for (const client::NodeStatus& node : status.nodes) {
    if (!node.load || node.load->held_feature_level == 0) continue;
    holders.push_back(node.name);
    level = std::min(level, node.load->held_feature_level);
  }
  if (holders.empty()) return AdviceOnUnheardHolder(status);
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
