#include "server/node/repair/renewal_planner.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

#include "common/sabotage.h"
#include "server/node/core/settings.h"
#include "server/node/core/shard.h"

namespace kvd::node {
namespace {

using topology::NameOfGroup;

constexpr Duration kTendEvery = std::chrono::milliseconds(500);

// In its turn the node first hands over what it owns. It gives back a turn that it cannot use.
constexpr Duration kHandOverFor = std::chrono::milliseconds(500);
constexpr Duration kLongestTurn = std::chrono::seconds(10);

// If the cluster has been unhealthy for this long, the other replicas are verified anew.
constexpr Duration kVerifiedFor = std::chrono::minutes(10);

constexpr Duration kLogObstacleEvery = std::chrono::seconds(5);

std::string WhyUnreliable(const NodeView& node) {
  if (node.state != NodeState::kUp || !node.load) return node.card.name + " is not up";
  if (!IsCaughtUp(node.load->lag)) return node.card.name + " has not caught up";
  if (!node.load->disk_full && !node.load->disk_stalled) return {};
  return fmt::format("the disk of {} is full or stalled", node.card.name);
}

}  // namespace

void RenewalPlanner::OnReport(NodeId from, const CheckReport& report) {
  if (report.id != run_.id || !report.is_done) return;
  run_.is_sound[from][report.partition] = report.digest.has_value();
}

void RenewalPlanner::ReportLeaders(const Replicas& replicas) {
  if (!damage_.is_found() || !context_.topology->AwaitsRenewalOf(context_.self)) {
    return leaders_.clear();
  }
  KnownLeaders known;
  for (const auto& [partition, replica] : replicas.all()) {
    const auto leader = replica.raft().leader();
    known.of_partition[partition] = leader ? std::optional(leader->node) : std::nullopt;
  }
  context_.shard.is_first() ? OnLeaders(known) : effects_.shard_mail.SendToFirst(std::move(known));
}

void RenewalPlanner::OnLeaders(const KnownLeaders& known) {
  for (const auto& [partition, leader] : known.of_partition) leaders_[partition] = leader;
}

bool RenewalPlanner::HasWork() const {
  return context_.shard.is_first() && context_.now >= tend_at_ &&
         (damage_.is_found() || context_.topology->AwaitsRenewalOf(context_.self));
}

void RenewalPlanner::Tend(const ClusterView& view) {
  const Instant now = context_.now;
  tend_at_ = now + kTendEvery;
  const RenewalRequest withdrawal{.epoch = view.epoch, .withdraws = true};
  if (!damage_.is_found()) return system_.Send(withdrawal);  // The turn was of an earlier process.
  const bool has_turn = context_.topology->AwaitsRenewalOf(context_.self);
  turn_since_ = has_turn ? std::optional(turn_since_.value_or(now)) : std::nullopt;

  std::string obstacle = ObstacleHere();
  if (obstacle.empty()) obstacle = ObstacleIn(view);
  if (obstacle.empty()) obstacle = VerifyOthers();
  if (has_turn && now >= *turn_since_ + kLongestTurn) {
    system_.Send(withdrawal);
  } else if (obstacle.empty() && has_turn) {
    effects_.renew = now >= *turn_since_ + kHandOverFor;
  } else if (obstacle.empty()) {
    effects_.renew = IsBroken(Rule::kRenewOutOfTurn);
    system_.Send({.epoch = view.epoch});
    obstacle = "the system group has yet to give it its turn";
  }
  Tell(obstacle);
}

std::string RenewalPlanner::ObstacleHere() const {
  const topology::Topology& topology = *context_.topology;
  if (damage_.is_only_remembered()) {
    return "the damage was found before its restart, and it is verifying its files again";
  }
  // While a job runs, its abort may bring the replicas back. ObstacleIn() then names the job.
  const bool may_change = std::ranges::any_of(topology.jobs, [](const topology::Job& job) {
    return !job.HasEnded() && !job.AwaitsRenewal();
  });
  if (topology.replication < kReplicasToRenew && !may_change) {
    return "there are too few replicas; see kvd recover --help";
  }
  if (damage_.is_outvoted()) {
    return "a replica differs from the others, and a person has to say which is right; "
           "kvctl verify names the next step";
  }
  return restart_obstacle_;
}

std::string RenewalPlanner::ObstacleIn(const ClusterView& view) {
  const topology::Topology& topology = *context_.topology;
  std::string obstacle;
  for (size_t i = 0; i < view.nodes.size(); ++i) {
    const NodeId node = topology.members[i].id;
    if (node == context_.self) continue;
    if (view.nodes[i].state == NodeState::kDown) run_.is_sound.erase(node);
    if (obstacle.empty()) obstacle = WhyUnreliable(view.nodes[i]);
  }
  for (const topology::Job& job : topology.jobs) {
    if (job.HasEnded() || (job.AwaitsRenewal() && job.Concerns(context_.self))) continue;
    return fmt::format("job {} runs; see kvctl jobs", job.id.value);
  }
  if (!obstacle.empty()) return obstacle;
  if (!view.cut_links.empty()) return "some nodes cannot reach each other";
  return view.leaderless > 0 ? "some partitions have no owner" : "";
}

// The turn itself is the only change of the topology that a run outlasts.
std::string RenewalPlanner::VerifyOthers() {
  if (IsBroken(Rule::kRenewUnverified)) return {};
  const Epoch epoch = context_.topology->epoch;
  const bool is_of_epoch = epoch.value <= run_.epoch.value + (turn_since_ ? 1 : 0);
  if (!is_of_epoch || run_.tended_at + kVerifiedFor <= context_.now) {
    run_ = {.id = run_.id + 1, .epoch = epoch};
  }
  run_.tended_at = context_.now;
  std::string obstacle = VerifyOthers(topology::kSystemPartition);
  for (uint32_t p = 0; p < context_.topology->partitions(); ++p) {
    std::string of_partition = VerifyOthers(PartitionId{p});
    if (obstacle.empty()) obstacle = std::move(of_partition);
  }
  return obstacle;
}

std::string RenewalPlanner::VerifyOthers(PartitionId partition) {
  std::vector<NodeId> others = context_.DesiredNodes(partition);
  if (std::erase(others, context_.self) == 0) return {};
  if (others.size() + 1 < kReplicasToRenew) return NameOfGroup(partition) + " needs its vote";
  std::string obstacle;
  size_t sound = 0;
  bool is_leader_sound = false;
  for (const NodeId node : others) {
    const std::map<PartitionId, bool>& is_sound = run_.is_sound[node];
    if (!is_sound.contains(partition)) {
      checks_.Send(node, {CheckOrder::Kind::kRead, partition, run_.id, run_.id});
      obstacle =
          fmt::format("{} has yet to verify {}", context_.NameOf(node), NameOfGroup(partition));
    } else if (is_sound.at(partition) &&
               peers_->SoundnessOf(node, partition) == Soundness::kSound) {
      ++sound;
      is_leader_sound = is_leader_sound || leaders_[partition] == node;
    }
  }
  if (!obstacle.empty()) return obstacle;
  if (sound == 0) return NameOfGroup(partition) + " has no sound replica on another node";
  // A sound replica may lack writes that a damaged one can no longer send. A leader lacks none.
  if (!turn_since_ || sound == others.size() || is_leader_sound) return {};
  return "a sound replica on another node has yet to take over " + NameOfGroup(partition);
}

void RenewalPlanner::Tell(const std::string& obstacle) {
  damage_.SetRenewalObstacle(obstacle);
  if (log_at_ == Instant::min()) log_at_ = context_.now + kLogObstacleEvery;
  if (obstacle.empty() || obstacle == logged_ || context_.now < log_at_) return;
  logged_ = obstacle;
  log_at_ = context_.now + kLogObstacleEvery;
  effects_.log.push_back(
      {LogLevel::kWarn, "node", "the damaged data is not copied anew yet: " + obstacle, {}});
}

}  // namespace kvd::node
