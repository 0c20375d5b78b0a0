// Computes rings. Place() starts from nothing. Rebalance() starts from the current ring and moves
// as little as it can. With P partitions, R replicas each and N nodes, both guarantee:
//
// - Zones. With at least R zones, the replicas of a partition are in R different ones. With fewer,
//   they are spread as evenly as the zones' sizes allow: let k be the smallest number such that
//   zones of min(size, k) nodes could take all R replicas; then every partition has
//   min(size, k - 1) replicas in each zone and the remaining ones in different zones, one each.
//   Example: R = 3 on two zones is 2 + 1, and R = 5 on zones of 1, 3 and 3 nodes is 1 + 2 + 2. A
//   member without a zone is a zone of its own.
// - Replicas. Within that rule every node holds its fair share, rounded down or up: R*P/N where the
//   zones permit. Otherwise a zone that must hold more, or can only hold less, gets exactly that
//   amount and splits it evenly among its nodes, and all other nodes get equal shares. With R = 3
//   on zones of 1, 2 and 3 nodes each zone holds P replicas, so a node holds P, P/2 or P/3:
//   separation takes priority over balance.
// - Owners. Every node owns P/N partitions, rounded down or up. (Proven where all shares are equal.
//   Where zones force unequal shares, owners are as even as the replicas permit: on small rings a
//   node may, rarely, own one more or one less.)
// - Moves. Rebalance() adds as few replicas as any ring with these promises needs, or at most a
//   tenth more (one more, where a tenth is less than one) when a node joins or leaves.
// - Next owners. The second replicas of the partitions of one owner are spread over the other
//   nodes, so that its death does not burden one of them.
//
// The algorithm first fixes each node's share (quotas.h). It then assigns replicas
// (replica_choice.h), along an alternating path where a direct choice is blocked (reroute.h).
// Owners and next owners are an optimal semi-matching (even_choice.h). Meant for up to a few
// thousand nodes: memory grows with the square of their number (4 MB for 1000).
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <span>

#include "server/ring/ring.h"

namespace kvd::ring {

// The ring of a new cluster. The order of `members` does not matter. With fewer members than
// `replication`, each partition has a replica on every member.
// REQUIRES: `partitions` is a power of two; `replication` is at least 1; there is a member; ids are
// distinct and none is 0.
[[nodiscard]] Ring Place(std::span<const RingMember> members, uint32_t partitions,
                         uint32_t replication);

// Returns a ring for `members` that needs few moves from `previous`. Nodes may have left, joined
// and changed zones, all at once. An owner changes only for balance, or if it loses its replica.
// Repeating the call with the same members changes nothing.
// REQUIRES: as for Place().
[[nodiscard]] Ring Rebalance(const Ring& previous, std::span<const RingMember> members,
                             uint32_t replication);

}  // namespace kvd::ring
