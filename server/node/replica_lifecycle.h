// Creates and removes the replicas of this node, and changes the members of their groups. See
// membership.h for the messages, and ReplicaRegistry for what is durable at which point.
//
// Pure. Threading: confined to the node.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/membership.h"
#include "server/node/core/messages.h"
#include "server/node/options.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/recovery.h"
#include "server/node/replicas/replica_registry.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/routing_table.h"

namespace kvd::node {

class ReplicaLifecycle {
 public:
  // `health` returns what this node knows of all members at the moment.
  ReplicaLifecycle(const NodeOptions& options, std::function<topology::Health()> health,
                   const Context& context, Effects& effects, PeerOutbox& outbox,
                   const std::optional<Peers>& peers, std::optional<Replicas>& replicas,
                   RoutingTable& routes, Expiry& expiry, RequestRouter& requests)
      : options_(options),
        health_(std::move(health)),
        context_(context),
        effects_(effects),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        routes_(routes),
        expiry_(expiry),
        requests_(requests) {}

  // Starts the replicas that were found on disk, and those assigned to this node at founding.
  // `tombstones`: by partition, the highest replica id that was removed from this node.
  void Start(std::vector<RecoveredReplica> recovered,
             const std::map<PartitionId, ReplicaId>& tombstones, Instant now);

  void OnAbsent(NodeId peer, const GroupMessage& message);

  // Handles the NotHere, Create, Inquiry and Removal messages from `peer`.
  void OnMembership(NodeId peer, const Membership& membership);

  // Handles the membership changes (steps) that `peer` requests from leaders on this node, and the
  // peer's answers to this node's steps. `epoch`: the epoch of the peer's topology.
  void OnSteps(NodeId peer, Epoch epoch, const Membership& membership, Instant now);

  // Periodically asks all peers about the replicas that have lost contact with their groups.
  void Inquire(Instant now);

  void OnDurable(GroupId group, uint64_t number, Instant now);
  void OnDropped(PartitionId partition) { registry_.OnDropped(partition); }

  // Node's methods of the same names delegate to these two; see node.h for their contracts.
  [[nodiscard]] StepResult OnStep(const Step& step, Instant now);
  void SendStep(NodeId leader, const Step& step, Instant now);

 private:
  void StartFounding(PartitionId partition, RecoveredReplica found, Instant now);
  void StartReplica(RecoveredReplica found, Instant now);
  void OnRemoval(const Removal& removal);
  [[nodiscard]] bool IsDesired(const Removal& removal) const;

  const NodeOptions& options_;
  const std::function<topology::Health()> health_;
  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  RoutingTable& routes_;
  Expiry& expiry_;
  RequestRouter& requests_;
  ReplicaRegistry registry_;
  Instant inquire_at_ = context_.now;
};

}  // namespace kvd::node
