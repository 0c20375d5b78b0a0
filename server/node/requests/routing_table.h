// Which node owns a partition, and which way a request for it goes: to the owner, by way of a node
// that hears the owner if this one does not, or to any member that may know more.
//
// The replica here knows its group's leader best, as long as it is in touch with the group. Beside
// it counts what other nodes said; of two answers the one of the newer term is right.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include <utility>
#include "common/clock.h"
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class RoutingTable {
 public:
  // Where to forward a request.
  struct Way {
    raft::ReplicaDescriptor to;
    bool relay = false;  // `to` is to find the owner, whom this node may not hear.
  };

  // `majority_timeout`: how long a request waits for a majority that is not reachable before it is
  // refused.
  RoutingTable(Duration majority_timeout, const Context& context, const std::optional<Peers>& peers,
               const std::optional<Replicas>& replicas)
      : majority_timeout_(majority_timeout),
        context_(context),
        peers_(peers),
        replicas_(replicas) {}

  // The owner as far as it is known here; nullopt: it is not.
  [[nodiscard]] std::optional<OwnerHint> OwnerOf(PartitionId partition) const;

  // Another node, or the replica that was here, names the owner.
  void Learn(PartitionId partition, const OwnerHint& hint);

  // `peer` answered a forwarded request for the partition.
  void OnReply(PartitionId partition, NodeId peer, const ForwardReply& reply);

  // nullopt: nobody who could serve the request is known and reachable.
  [[nodiscard]] std::optional<Way> FindWay(const Request& request) const;

  // The node, and its shard, that most likely serves a read of the partition.
  using Server = std::pair<NodeId, uint32_t>;
  [[nodiscard]] Server GuessServer(PartitionId partition, bool stale) const;

  // Whether the replica here knows a voter elsewhere that is fit to own the partition.
  [[nodiscard]] bool HasSuccessor(PartitionId partition) const;

  // Whether a follower on this node answers stale reads of the partition.
  [[nodiscard]] bool ServesStaleReads(PartitionId partition) const;

  // Whether the request has waited long enough for a majority that is not reachable.
  [[nodiscard]] bool IsHopeless(const Request& request, Instant now) const;

  // Whether a replica of the partition is here, and requests cannot get to its owner.
  [[nodiscard]] bool IsLeaderless(PartitionId partition) const;

  // Likewise, and the reason is not a handover that has just begun.
  [[nodiscard]] bool IsUnserved(PartitionId partition, Instant now) const;

  // Why a request for the partition is refused: this node does not own it, and names the owner; or
  // it has no owner, and names the nodes that are missing.
  [[nodiscard]] Refusal NotOwner(PartitionId partition) const;
  [[nodiscard]] Refusal NoMajority(PartitionId partition, bool is_write) const;

 private:
  [[nodiscard]] std::optional<NodeId> FindRelay(NodeId owner, uint32_t turn) const;
  [[nodiscard]] std::optional<raft::ReplicaDescriptor> AnyReplica(const Request& request) const;

  const Duration majority_timeout_;
  const Context& context_;
  const std::optional<Peers>& peers_;        // None before founding.
  const std::optional<Replicas>& replicas_;  // Likewise.
  std::map<PartitionId, OwnerHint> hints_;   // What others said.
};

}  // namespace kvd::node
