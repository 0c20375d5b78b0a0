// Decides when a damaged node gives up its data and starts empty. README.md has the conditions.
//
// Pure. Threading: confined to the node. Only the first shard decides.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/clock.h"
#include "server/node/cluster/system_group_client.h"
#include "server/node/core/view.h"
#include "server/node/peers/peers.h"
#include "server/node/repair/replica_checks.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class RenewalPlanner {
 public:
  RenewalPlanner(const Context& context, Effects& effects, const std::optional<Peers>& peers,
                 Damage& damage, ReplicaChecks& checks, SystemGroupClient& system)
      : context_(context),
        effects_(effects),
        peers_(peers),
        damage_(damage),
        checks_(checks),
        system_(system) {}

  // Why the process could not restart empty; empty if it could.
  void SetRestartObstacle(std::string why) { restart_obstacle_ = std::move(why); }

  void OnReport(NodeId from, const CheckReport& report);

  // During the node's turn, tells the first shard who leads the groups of this one. Call it at each
  // heartbeat.
  void ReportLeaders(const Replicas& replicas);
  void OnLeaders(const KnownLeaders& known);

  // Call Tend() if HasWork(), at each heartbeat. REQUIRES: the cluster is founded.
  [[nodiscard]] bool HasWork() const;
  void Tend(const ClusterView& view);

 private:
  // One verification of the other replicas of this node's groups.
  struct Run {
    uint64_t id = 0;
    Epoch epoch = {};
    Instant tended_at = Instant::min();
    std::map<NodeId, std::map<PartitionId, bool>> is_sound = {};
  };

  // These return what the renewal waits for, or nothing.
  [[nodiscard]] std::string ObstacleHere() const;
  [[nodiscard]] std::string ObstacleIn(const ClusterView& view);
  [[nodiscard]] std::string VerifyOthers();
  [[nodiscard]] std::string VerifyOthers(PartitionId partition);

  void Tell(const std::string& obstacle);

  const Context& context_;
  Effects& effects_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  Damage& damage_;
  ReplicaChecks& checks_;
  SystemGroupClient& system_;
  std::string restart_obstacle_ = "it has yet to check its cluster file";
  Run run_ = {.id = context_.incarnation.nonce};
  std::optional<Instant> turn_since_;
  std::map<PartitionId, std::optional<NodeId>> leaders_;  // As reported in this turn.
  Instant tend_at_ = Instant::min();
  Instant log_at_ = Instant::min();
  std::string logged_;
};

}  // namespace kvd::node
