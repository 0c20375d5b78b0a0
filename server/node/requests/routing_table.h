// Tracks the owner of each partition, and decides where to forward a request: to the owner, to a
// relay if only other nodes reach the owner, or to any member that may know more.
//
// The best source is the local replica, as long as it is in contact with its group. Other nodes
// supply hints. If two sources disagree, the one with the newer term wins.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include <utility>
#include "common/clock.h"
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/stall_detector.h"
#include "server/node/requests/announced_owners.h"

namespace kvd::node {

class RoutingTable {
 public:
  // Where to forward a request.
  struct Way {
    raft::ReplicaDescriptor to;
    bool relay = false;  // Whether `to` is an intermediary, which forwards it to the owner.
  };

  // `majority_timeout`: how long a request waits for a majority that is not reachable before it is
  // refused.
  RoutingTable(Duration majority_timeout, const Context& context, const std::optional<Peers>& peers,
               const std::optional<Replicas>& replicas, const StallDetector& stalls)
      : majority_timeout_(majority_timeout),
        context_(context),
        peers_(peers),
        replicas_(replicas),
        stalls_(stalls) {}

  [[nodiscard]] std::optional<OwnerHint> OwnerOf(PartitionId partition) const;

  // Records an owner named by another node or by the local replica.
  void Learn(PartitionId partition, const OwnerHint& hint);

  void OnReply(PartitionId partition, NodeId peer, const ForwardReply& reply);
  void OnHeartbeat(NodeId peer, const Heartbeat& heartbeat);
  void OnLinkUp(NodeId peer) { announced_.OnLinkUp(peer); }
  void ForgetPeer(NodeId peer) { announced_.OnLinkUp(peer); }

  // Who owns a partition, as operators and clients are told. No node that is known to be gone.
  struct Ownership {
    NodeId node;                 // The owner, or the node that should be.
    Term term = 0;               // 0: `node` is a guess.
    bool is_leaderless = false;  // The partition is known to have no owner within reach.
  };
  [[nodiscard]] Ownership OwnershipOf(PartitionId partition) const;

  // Returns nullopt if no node that could serve the request is known and reachable.
  [[nodiscard]] std::optional<Way> FindWay(const Request& request) const;

  // The next node to ask for a state of the partition that some node keeps. The owner comes first,
  // then the ring's replicas, and then all other members, because the partition may have moved.
  // Returns nullopt if all reachable peers are among `asked`.
  [[nodiscard]] std::optional<Way> FindKeeper(PartitionId partition,
                                              std::span<const NodeId> asked) const;

  // The node, and its shard, that most likely serves a read of the partition.
  using Server = std::pair<NodeId, uint32_t>;
  [[nodiscard]] Server GuessServer(PartitionId partition, bool stale) const;

  // Whether the local replica knows a voter on another node that would take over as the owner,
  // because this replica is damaged or its node is unfit.
  [[nodiscard]] bool HasSuccessor(PartitionId partition) const;

  // Whether a follower on this node answers stale reads of the partition.
  [[nodiscard]] bool ServesStaleReads(PartitionId partition) const;

  // Whether to refuse the request: no majority is reachable, and it may wait no longer.
  [[nodiscard]] bool IsHopeless(const Request& request, Instant now) const;

  // Whether the request may still wait for a majority of `partition`. It may for
  // `majority_timeout`, but a client's request not at all if that majority was lost long ago: the
  // client then has its time for other nodes.
  [[nodiscard]] bool MayAwaitMajority(const Request& request, PartitionId partition,
                                      Instant now) const;

  // Whether no majority of the partition is reachable; with `may_relay`, not by a relay either.
  [[nodiscard]] bool LacksMajority(PartitionId partition, bool may_relay, Instant now) const;
  [[nodiscard]] Duration majority_timeout() const { return majority_timeout_; }

  // Whether this node has a replica of the partition but no way to send requests to its owner.
  // False during a leadership transfer that has just begun.
  [[nodiscard]] bool IsUnserved(PartitionId partition, Instant now) const;

  // NotOwner() builds a refusal that names the owner, if one is known. NoMajority() builds a
  // refusal that names the unreachable replicas.
  [[nodiscard]] Refusal NotOwner(PartitionId partition) const;
  [[nodiscard]] Refusal NoMajority(PartitionId partition, bool is_write) const;

 private:
  [[nodiscard]] bool IsLeaderless(PartitionId partition) const;
  [[nodiscard]] bool IsWithinReach(NodeId node) const;
  [[nodiscard]] Ownership OwnershipElsewhere(PartitionId partition) const;
  [[nodiscard]] std::optional<NodeId> FindRelay(NodeId owner, uint32_t turn) const;
  [[nodiscard]] std::optional<raft::ReplicaDescriptor> AnyReplica(const Request& request) const;

  const Duration majority_timeout_;
  const Context& context_;
  const std::optional<Peers>& peers_;        // nullopt until the cluster is founded.
  const std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  const StallDetector& stalls_;
  AnnouncedOwners announced_{context_};
  std::map<PartitionId, OwnerHint> hints_;  // The last reported owner of each partition.
};

}  // namespace kvd::node
