// Records which of a node's data is damaged. Damage marks its replica, if that is known, and the
// whole node, because all partitions share the files of RocksDB. Heartbeats report both.
// repair/README.md explains what follows.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "common/status.h"
#include "server/node/core/effects.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class Damage {
 public:
  Damage(Effects& effects, PeerOutbox& outbox, std::optional<Replicas>& replicas)
      : effects_(effects), outbox_(outbox), replicas_(replicas) {}

  // These record damage if `status`, the result of reading the store, is DATA_LOSS.
  void Note(const Status& status);
  void Note(PartitionId partition, const Status& status, Soundness soundness = Soundness::kDamaged);

  // The replica can be read, but differs from a majority.
  void OnOutvoted(PartitionId partition);

  void OnShardMessage(const ShardMessage& message);

  // Of any shard. Once true, they stay true until the process ends.
  [[nodiscard]] bool is_found() const { return is_found_; }
  [[nodiscard]] bool is_outvoted() const { return is_outvoted_; }

  void SetRenewalObstacle(std::string why) { renewal_obstacle_ = std::move(why); }
  [[nodiscard]] DamageReport Report() const;

 private:
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  bool is_found_ = false;
  bool is_outvoted_ = false;
  std::string renewal_obstacle_;
};

}  // namespace kvd::node
