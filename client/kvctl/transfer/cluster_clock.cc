#include "client/kvctl/transfer/cluster_clock.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "client/kvctl/bulk/bulk.h"

namespace kvd::kvctl {

std::optional<UnixMillis> TimeOfCluster(const client::ClusterStatus& status) {
  if (status.clock == 0) return std::nullopt;
  std::vector<int64_t> leads = {0};
  for (const client::NodeStatus& node : status.nodes) {
    if (node.name != status.answered_by && node.clock_ahead)
      leads.push_back(node.clock_ahead->count());
  }
  std::ranges::sort(leads, std::greater());
  const size_t of_majority = std::min(status.nodes.size() / 2, leads.size() - 1);
  return static_cast<UnixMillis>(static_cast<int64_t>(status.clock) + leads[of_majority]);
}

UnixMillis ClusterClock::Now() const {
  if (!reported_) return WallClockNow();
  return *reported_ + Milliseconds(std::chrono::steady_clock::now() - reported_at_);
}

}  // namespace kvd::kvctl
