#include "server/node/replicas/follower_digests.h"

#include <utility>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::node {
namespace {

uint64_t HashOfFollower(const raft::Replica& replica, ReplicaId follower) {
  return Hash64(
      ByteWriter().Integers(replica.group().value, follower.value, replica.term()).bytes());
}

}  // namespace

uint64_t FollowerDigests::Get(bool is_led_here, NodeId peer, Shard shard) {
  if (std::exchange(as_of_, replicas_->changes()) != replicas_->changes()) digests_.clear();
  const auto [known, is_new] = digests_.try_emplace({is_led_here, peer, shard.index, shard.count});
  uint64_t& digest = known->second;
  if (!is_new) return digest;
  for (const auto& [partition, local] : replicas_->all()) {
    const raft::Replica& replica = local.raft();
    const auto leader = replica.leader();
    if (!leader || !shard.Holds(partition)) continue;
    if (!is_led_here) {
      if (leader->node == peer) digest += HashOfFollower(replica, replica.self().id);
    } else if (replica.role() == raft::Role::kLeader) {
      for (const raft::ReplicaDescriptor& member : replica.configuration().All()) {
        if (member.node == peer) digest += HashOfFollower(replica, member.id);
      }
    }
  }
  return digest;
}

}  // namespace kvd::node
