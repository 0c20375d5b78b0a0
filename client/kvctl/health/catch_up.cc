#include "client/kvctl/health/catch_up.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::kvctl {

bool IsCatchingUp(const client::NodeStatus& node, const client::ClusterStatus& status) {
  constexpr uint64_t kInFlightEntries = 1000;
  if (node.state != client::NodeState::kUp || !node.load) return false;
  if (node.load->awaited_snapshots > 0 || node.load->catch_up_bytes > 0) return true;
  // Earlier releases count only entries. A busy node lacks many too, so an owner has to agree.
  return status.weakened_partitions > 0 && node.behind.value_or(0) > kInFlightEntries;
}

std::optional<Duration> TimeToCatchUp(const client::NodeLoad& load) {
  constexpr uint64_t kLongestSeconds = uint64_t{365} * 24 * 3600;
  if (load.catch_up_bytes_per_second == 0) return std::nullopt;
  return std::chrono::seconds(std::clamp<uint64_t>(
      load.catch_up_bytes / load.catch_up_bytes_per_second, 1, kLongestSeconds));
}

std::string DescribeCatchUp(const client::NodeStatus& node) {
  const client::NodeLoad& load = *node.load;
  std::string text = fmt::format("{} has yet to get {}", node.name,
                                 load.awaited_snapshots > 0
                                     ? Plural(load.awaited_snapshots, "snapshot")
                                     : FormatCount(node.behind.value_or(0)) + " log entries");
  if (load.catch_up_bytes == 0) return text;
  text += fmt::format(", {} in all", FormatBytes(load.catch_up_bytes));
  if (const auto left = TimeToCatchUp(load)) {
    text += fmt::format(", at {}/s: {} left", FormatBytes(load.catch_up_bytes_per_second),
                        FormatAge(*left));
  }
  return text;
}

client::Ring WithoutLaggingNodes(client::Ring ring, const client::ClusterStatus& status) {
  for (const client::NodeStatus& node : status.nodes) {
    if (!IsCatchingUp(node, status)) continue;
    for (auto& each : ring.nodes) {
      if (each.name == node.name) each.state = client::NodeState::kSuspect;
    }
  }
  return ring;
}

}  // namespace kvd::kvctl
