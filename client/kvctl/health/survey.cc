#include "client/kvctl/health/survey.h"

#include <algorithm>
#include <chrono>

namespace kvd::kvctl {

std::vector<const client::ClusterStatus*> PathTest::views() const {
  std::vector<const client::ClusterStatus*> answered;
  for (const Probe& probe : probes) {
    if (probe.status) answered.push_back(&*probe.status);
  }
  return answered;
}

std::span<const client::Job> Survey::known_jobs() const {
  if (!jobs) return {};
  return *jobs;
}

const Probe* Survey::ProbeOf(const client::NodeStatus& node) const {
  const auto it = std::ranges::find_if(probes, [&](const Probe& probe) {
    return probe.node == node.name && probe.address == node.address;
  });
  return it != probes.end() ? &*it : nullptr;
}

size_t CountUp(const client::ClusterStatus& status) {
  return std::ranges::count(status.nodes, client::NodeState::kUp, &client::NodeStatus::state);
}

bool Reports(const client::NodeStatus& node) {
  return node.state == client::NodeState::kUp && node.load;
}

// A node drains before it restarts with empty data.
bool ReportsDamage(const client::NodeStatus& node) {
  const bool is_draining = node.state == client::NodeState::kDraining && node.load;
  return (Reports(node) || is_draining) && node.load->damaged;
}

std::map<PartitionId, size_t> CountHaltedReplicas(const client::ClusterStatus& status) {
  std::map<PartitionId, size_t> halted;
  for (const client::NodeStatus& node : status.nodes) {
    if (!ReportsDamage(node)) continue;
    for (const PartitionId partition : node.load->halted_partitions) ++halted[partition];
  }
  return halted;
}

bool IsDiskLow(const client::NodeLoad& load) {
  constexpr uint64_t kLowPercent = 15;  // As in the alert KvdDiskLow.
  return load.disk_free_percent().value_or(100) < kLowPercent;
}

bool IsCatchingUp(const client::NodeStatus& node) {
  return Reports(node) && (node.load->awaited_snapshots > 0 || node.load->catch_up_bytes > 0);
}

std::string_view WhyIncomplete(const client::NodeStatus& node) {
  if (IsAbsent(node.state)) return "is unreachable";
  if (node.state == client::NodeState::kDraining) return "is stopping";
  if (!Reports(node)) return "has not reported its state";
  const client::NodeLoad& load = *node.load;
  if (load.damaged || !load.halted_partitions.empty()) return "has damaged data";
  if (load.shutdown_scheduled) return "is on a host that is about to shut down";
  if (load.disk_stalled) return "is stalled";
  if (load.disk_full) return "has a full disk";
  return IsCatchingUp(node) ? "is catching up" : "";
}

std::optional<Duration> TimeToCatchUp(const client::NodeLoad& load) {
  constexpr uint64_t kLongestSeconds = uint64_t{365} * 24 * 3600;
  if (load.catch_up_bytes_per_second == 0) return std::nullopt;
  return std::chrono::seconds(std::clamp<uint64_t>(
      load.catch_up_bytes / load.catch_up_bytes_per_second, 1, kLongestSeconds));
}

bool MayHoldUpgrade(const client::ClusterStatus& status, const client::NodeStatus& node) {
  return !node.load && node.feature_level != 0 && status.waiting_for.empty() &&
         std::ranges::any_of(status.nodes, [&](const client::NodeStatus& other) {
           return other.feature_level > node.feature_level;
         });
}

bool IsAbsent(client::NodeState state) {
  return state == client::NodeState::kDown || state == client::NodeState::kSuspect;
}

bool IsBehindCut(const client::ClusterStatus& status, std::string_view node) {
  return std::ranges::any_of(
      status.cut_links, [&](const auto& cut) { return cut.first == node || cut.second == node; });
}

Presence PresenceOf(const Survey& survey, const client::NodeStatus& node) {
  const Probe* probe = survey.ProbeOf(node);
  if (probe != nullptr && probe->has_expired_certificate) return Presence::kExpired;
  if (!IsAbsent(node.state) || IsBehindCut(survey.status, node.name)) return Presence::kRuns;
  if (probe == nullptr || !probe->answer) return Presence::kUnknown;
  return Identify(*probe->answer, node, survey.status);
}

// A node that has lost its disk has no cluster id, and is known by the name of its cluster.
Presence Identify(const client::PingAnswer& answer, const client::NodeStatus& node,
                  const client::ClusterStatus& status) {
  if (answer.node != node.name || answer.cluster != status.cluster) return Presence::kStranger;
  if (answer.cluster_id && answer.cluster_id != status.cluster_id) return Presence::kStranger;
  return answer.node_uuid == node.uuid ? Presence::kRuns : Presence::kEmpty;
}

}  // namespace kvd::kvctl
