// Digests of who follows whom, by which two nodes compare all their common groups at once. A digest
// covers each follower's group, replica id and term.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>

#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class FollowerDigests {
 public:
  explicit FollowerDigests(const std::optional<Replicas>& replicas) : replicas_(replicas) {}

  // Both cover the partitions that this shard and `shard` of `peer` hold.
  // REQUIRES: the replicas have not changed since Replicas::Collect().

  // Of the replicas here whose leader is on `peer`.
  [[nodiscard]] uint64_t Following(NodeId peer, Shard shard) { return Get(false, peer, shard); }

  // Of the replicas on `peer` in the groups that are led here. If `peer` has named the same digest,
  // each of them was in its leader's present term at that moment.
  [[nodiscard]] uint64_t Led(NodeId peer, Shard shard) { return Get(true, peer, shard); }

 private:
  [[nodiscard]] uint64_t Get(bool is_led_here, NodeId peer, Shard shard);

  const std::optional<Replicas>& replicas_;
  std::map<std::tuple<bool, NodeId, uint32_t, uint32_t>, uint64_t> digests_;
  uint64_t as_of_ = 0;  // Replicas::changes() when `digests_` was emptied.
};

}  // namespace kvd::node
