#include "client/kvctl/rolling/restart_watch.h"

#include <algorithm>
#include <utility>

namespace kvd::kvctl {
namespace {

// A node reads its uptime after kvctl has sent the request. An answer that takes longer than this
// may miss a restart, and a later one then shows it.
constexpr Duration kUptimeLatency = std::chrono::seconds(1);

// The age of the last heartbeat of a node that is up. Large clusters pause their heartbeats.
Duration MaxAgeOfUptime(const client::ClusterStatus& status) {
  return std::chrono::seconds(2) +
         std::chrono::milliseconds(100) * static_cast<int64_t>(status.nodes.size());
}

}  // namespace

const client::NodeStatus* FindMemberToRoll(const client::ClusterStatus& status,
                                           std::string_view name) {
  const auto found = std::ranges::find(status.nodes, name, &client::NodeStatus::name);
  return found == status.nodes.end() ? nullptr : &*found;
}

bool HasJustStarted(const client::ClusterStatus& status, std::string_view node) {
  const client::NodeStatus* member = FindMemberToRoll(status, node);
  if (member == nullptr || member->state != client::NodeState::kUp) return false;
  return !member->load || member->load->uptime <= MaxAgeOfUptime(status) + kUptimeLatency;
}

RestartWatch::RestartWatch(std::string node, Duration command_began_at, Duration timeout,
                           Duration now)
    : node_(std::move(node)),
      command_began_at_(command_began_at),
      timeout_(timeout),
      progress_at_(now) {}

RestartWatch::Phase RestartWatch::PhaseOf(const client::NodeStatus& node, Duration asked_at) const {
  // The load of a node that is not up is that of its last heartbeat, however old that is.
  if (node.state != client::NodeState::kUp || !node.load) return Phase::kAway;
  if (node.load->shutdown_scheduled) return Phase::kAwaitsShutdown;
  const bool is_younger = node.load->uptime <= asked_at - command_began_at_ + kUptimeLatency;
  return is_younger ? Phase::kRestarted : Phase::kOldProcess;
}

RestartWatch::Phase RestartWatch::Observe(const client::ClusterStatus& status, Duration asked_at) {
  const client::NodeStatus* node = FindMemberToRoll(status, node_);
  phase_ = node == nullptr ? Phase::kAway : PhaseOf(*node, asked_at);
  if (node == nullptr || !node->load || phase_ != Phase::kRestarted) return phase_;

  // A node reports 0 bytes before it knows what it lacks, so 0 does not count as the least.
  const uint64_t behind = node->load->catch_up_bytes;
  const bool has_advanced = behind > 0 && behind < least_bytes_behind_;
  if (has_advanced) least_bytes_behind_ = behind;
  if (!std::exchange(has_restarted_, true) || has_advanced) progress_at_ = asked_at;
  return phase_;
}

bool RestartWatch::IsOverdue(Duration now) const {
  const bool awaits_stop = phase_ == Phase::kOldProcess;
  return now - progress_at_ >= (awaits_stop ? std::min(timeout_, kLongestDelayOfStop) : timeout_);
}

void RelapseWatch::Add(const std::string& node, const client::ClusterStatus& status,
                       Duration answered_at) {
  const client::NodeStatus* member = FindMemberToRoll(status, node);
  if (member == nullptr || member->state != client::NodeState::kUp || !member->load) return;
  started_by_.try_emplace(node, answered_at - member->load->uptime);
}

std::optional<std::string> RelapseWatch::FindRelapse(const client::ClusterStatus& status,
                                                     Duration asked_at) const {
  for (const auto& [node, started_by] : started_by_) {
    const client::NodeStatus* member = FindMemberToRoll(status, node);
    if (member == nullptr || member->state != client::NodeState::kUp || !member->load) continue;
    // The clocks of two machines may differ in speed by a thousandth.
    const Duration error = MaxAgeOfUptime(status) + member->load->uptime / 1000;
    if (asked_at - member->load->uptime - error > started_by) return node;
  }
  return std::nullopt;
}

}  // namespace kvd::kvctl
