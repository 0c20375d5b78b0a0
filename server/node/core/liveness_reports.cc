#include "server/node/core/liveness_reports.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

namespace kvd::node {
namespace {

// How long a report stays valid. Leaders poll at least three times in this period.
constexpr Duration kGoodFor = std::chrono::seconds(20);

}  // namespace

void LivenessReports::Take(NodeId from, LivenessReport report, Instant now) {
  told_.insert_or_assign(from, Told{std::move(report), now});
}

topology::Silences LivenessReports::Agreed(const topology::Topology& topology,
                                           const std::vector<NodeId>& voters, Instant now) const {
  topology::Silences agreed;
  for (const topology::Member& member : topology.members) {
    std::vector<Duration> silences(voters.size(), Duration::zero());
    for (size_t i = 0; i < voters.size(); ++i) {
      const auto told = told_.find(voters[i]);
      if (told == told_.end() || now - told->second.at > kGoodFor) continue;
      const auto silent = told->second.report.silent.find(member.id);
      if (silent == told->second.report.silent.end()) continue;
      silences[i] = silent->second + (now - told->second.at);
    }
    std::ranges::sort(silences, std::greater{});
    // The longest silence that a majority of the voters confirms.
    const Duration shared = silences[voters.size() / 2];
    if (shared > Duration::zero()) agreed.emplace(member.id, shared);
  }
  return agreed;
}

std::map<NodeId, topology::Disk> LivenessReports::disks() const {
  std::map<NodeId, topology::Disk> disks;
  for (const auto& [node, told] : told_) disks.emplace(node, told.report.disk);
  return disks;
}

std::map<NodeId, uint32_t> LivenessReports::feature_levels() const {
  std::map<NodeId, uint32_t> levels;
  for (const auto& [node, told] : told_) levels.emplace(node, told.report.feature_level);
  return levels;
}

}  // namespace kvd::node
