#include "client/kvctl/health/outlook.h"

#include <algorithm>
#include <set>
#include <vector>

#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/survey.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

using client::NodeState;
using client::Ring;
using client::RingPartition;

// A draining node still serves, but is gone in a moment.
bool IsUp(const Ring& ring, uint32_t node) {
  return ring.nodes[node].state == NodeState::kUp;
}

// How many more replicas may fail; negative if the partition has no majority.
int Spare(const Ring& ring, const RingPartition& partition) {
  const auto up =
      std::ranges::count_if(partition.replicas, [&](uint32_t node) { return IsUp(ring, node); });
  return static_cast<int>(up) - static_cast<int>(partition.replicas.size() / 2 + 1);
}

}  // namespace

Ring WithoutIncompleteNodes(Ring ring, const client::ClusterStatus& status) {
  for (const client::NodeStatus& node : status.nodes) {
    if (!Reports(node) || WhyIncomplete(node).empty()) continue;
    for (client::RingNode& each : ring.nodes) {
      if (each.name == node.name) each.state = NodeState::kSuspect;
    }
  }
  return ring;
}

Outlook LookAhead(const Ring& ring) {
  Outlook outlook{.partitions = static_cast<uint32_t>(ring.partitions.size())};
  // For each node, the number of partitions that would lose their majority if the node failed.
  std::vector<uint32_t> stops(ring.nodes.size());
  for (const RingPartition& partition : ring.partitions) {
    if (Spare(ring, partition) > 0) continue;
    for (const uint32_t node : partition.replicas) {
      if (IsUp(ring, node)) ++stops[node];
    }
  }
  const auto worst = std::ranges::max_element(stops);
  if (worst == stops.end() || *worst == 0) return outlook;
  outlook.stopped_with_it = *worst;
  outlook.weakest = ring.nodes[static_cast<size_t>(worst - stops.begin())].name;
  outlook.any_stops_as_much = true;
  for (uint32_t node = 0; node < stops.size(); ++node) {
    if (IsUp(ring, node) && stops[node] != *worst) outlook.any_stops_as_much = false;
  }
  return outlook;
}

std::string DescribeTakeover(const Ring& ring, std::string_view node) {
  uint64_t partitions = 0;
  std::set<std::string> successors;
  for (const RingPartition& partition : ring.partitions) {
    if (partition.replicas.empty() || ring.nodes[partition.replicas.front()].name != node) continue;
    ++partitions;
    if (!partition.leaderless && IsUp(ring, partition.owner)) {
      successors.insert(ring.nodes[partition.owner].name);
    }
  }
  if (successors.empty()) return "";
  return Listed({successors.begin(), successors.end()}) +
         (successors.size() == 1 ? " owns its " : " own its ") + Plural(partitions, "partition");
}

const client::Job* FindGrowth(std::span<const client::Job> jobs, uint64_t nodes,
                              uint32_t replication) {
  const auto it = std::ranges::find_if(jobs, [&](const client::Job& job) {
    if (job.has_ended() || job.copies_left == 0) return false;
    const bool replaces =
        job.kind == client::JobKind::kRemove || job.kind == client::JobKind::kReplace;
    return replaces || job.kind == client::JobKind::kReplicas ||
           (job.kind == client::JobKind::kJoin && nodes < replication + job.nodes.size());
  });
  return it != jobs.end() ? &*it : nullptr;
}

bool CanDoWithoutTheDown(const Ring& ring) {
  const auto there = std::ranges::count_if(
      ring.nodes, [](const auto& node) { return node.state != NodeState::kDown; });
  return static_cast<uint32_t>(there) >= ring.replication;
}

bool IsRaisingReplicas(std::span<const client::Job> jobs) {
  return std::ranges::any_of(jobs, [](const client::Job& job) {
    return job.kind == client::JobKind::kReplicas && !job.has_ended() && job.copies_left > 0;
  });
}

}  // namespace kvd::kvctl
