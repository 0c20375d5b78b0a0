#include "client/kvctl/health/survey.h"

#include <algorithm>

#include "common/link_failure.h"

namespace kvd::kvctl {

// The library tells the cause of a failed handshake only in words.
bool Probe::MetExpiredCertificate() const {
  return error.find("has a certificate that has expired") != std::string::npos;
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

bool IsAbsent(client::NodeState state) {
  return state == client::NodeState::kDown || state == client::NodeState::kSuspect;
}

bool IsBehindCut(const client::ClusterStatus& status, std::string_view node) {
  return std::ranges::any_of(
      status.cut_links, [&](const auto& cut) { return cut.first == node || cut.second == node; });
}

Presence PresenceOf(const Survey& survey, const client::NodeStatus& node) {
  const Probe* probe = survey.ProbeOf(node);
  if (probe != nullptr && probe->MetExpiredCertificate()) return Presence::kExpired;
  if (!IsAbsent(node.state) || IsBehindCut(survey.status, node.name)) return Presence::kRuns;
  if (probe == nullptr || !probe->answer) return Presence::kUnknown;
  return Identify(*probe->answer, node, survey.status);
}

bool HasStuckShard(const Survey& survey, const client::NodeStatus& node) {
  if (!node.load || node.load->stall_cause != link_failure::kStuckShard) return false;
  return node.silent_reason == link_failure::kNotHeard ||
         PresenceOf(survey, node) == Presence::kRuns;
}

// A node that has lost its disk has no cluster id, and is known by the name of its cluster.
Presence Identify(const client::PingAnswer& answer, const client::NodeStatus& node,
                  const client::ClusterStatus& status) {
  if (answer.node != node.name || answer.cluster != status.cluster) return Presence::kStranger;
  if (answer.cluster_id && answer.cluster_id != status.cluster_id) return Presence::kStranger;
  return answer.node_uuid == node.uuid ? Presence::kRuns : Presence::kEmpty;
}

}  // namespace kvd::kvctl
