#include "client/kvctl/backup/backup_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {

std::vector<std::vector<uint32_t>> PlanBackupStreams(const std::vector<uint32_t>& owners,
                                                     uint64_t rate) {
  // Each stream must read often enough to keep its snapshot, so many would exceed a low rate.
  const size_t most =
      rate == 0 ? kMaxBackupStreams : std::clamp<size_t>(rate / config::kMiB, 1, kMaxBackupStreams);
  std::map<uint32_t, size_t> stream_of;
  for (const uint32_t owner : owners) stream_of.try_emplace(owner, stream_of.size());
  std::vector<std::vector<uint32_t>> streams(std::min(stream_of.size(), most));
  for (uint32_t partition = 0; partition < owners.size(); ++partition) {
    const size_t stream = stream_of.size() > most ? partition % most : stream_of[owners[partition]];
    streams[stream].push_back(partition);
  }
  return streams;
}

std::optional<std::string> WhyRateIsTooLow(const client::ClusterStatus& cluster, uint64_t rate,
                                           bool has_base) {
  constexpr uint64_t kHourSeconds = 3600;
  constexpr uint64_t kCutHours = 24;
  uint64_t cost = 0;
  uint64_t replicas = 0;
  for (const client::NodeStatus& node : cluster.nodes) {
    if (!node.load) continue;
    cost +=
        node.load->keys * kCostOfKey + node.load->disk_bytes / (has_base ? kUnsentValueDivisor : 1);
    replicas += node.replicas;
  }
  if (rate == 0 || replicas == 0) return std::nullopt;
  cost = cost / replicas * cluster.partitions;
  const uint64_t hours = cost / rate / kHourSeconds;
  if (hours < kCutHours) return std::nullopt;
  // The advice leaves half of the time spare, because the nodes report compressed sizes.
  const uint64_t advised_mib = cost / (kCutHours / 2 * kHourSeconds) / config::kMiB + 1;
  return fmt::format(
      "at {} per second the backup takes about {} hours, but the nodes keep its moment for only "
      "{}; "
      "give --rate {}MiB or more, or --no-cut",
      FormatBytes(rate), hours, kCutHours, advised_mib);
}

}  // namespace kvd::kvctl
