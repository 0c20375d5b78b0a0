// How replicas come to this node and leave it, and how their groups change members. See
// membership.h for the messages, and ReplicaRegistry for what is durable at which point.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/membership.h"
#include "server/node/core/messages.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/recovery.h"
#include "server/node/replicas/replica_registry.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/snapshots.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/routing_table.h"

namespace kvd::node {

class ReplicaLifecycle {
 public:
  struct Options {
    // How often replicas that are out of touch with their groups ask for them.
    Duration inquire_every{};

    // Whether the system group leads groups to what the topology wants.
    bool reconciles = true;
  };

  ReplicaLifecycle(Options options, Instant now, const Context& context, Effects& effects,
                   PeerOutbox& outbox, const std::optional<Peers>& peers,
                   std::optional<Replicas>& replicas, Snapshots& snapshots, RoutingTable& routes,
                   Expiry& expiry, RequestRouter& requests)
      : options_(options),
        context_(context),
        effects_(effects),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        snapshots_(snapshots),
        routes_(routes),
        expiry_(expiry),
        requests_(requests),
        inquire_at_(now) {}

  // Starts the replicas that were found on the disk, and those with which the cluster was founded.
  // `tombstones`: the highest replica id that was removed here, of each partition of which one was.
  void Start(std::vector<RecoveredReplica> recovered,
             const std::map<PartitionId, ReplicaId>& tombstones, Instant now);

  // `peer` sent a message to a replica that is not here.
  void OnAbsent(NodeId peer, const GroupMessage& message);

  // What `peer` says about single replicas: that one is missing, is to be made, or was removed.
  void OnMembership(NodeId peer, const Membership& membership, Instant now);

  // What `peer` asks the groups led here to change, and answered to steps. `epoch`: of the topology
  // that it knows.
  void OnSteps(NodeId peer, Epoch epoch, const Membership& membership, Instant now);

  // Asks all peers for the groups of replicas that are out of touch, if it is time to.
  void Inquire(Instant now);

  void OnDurable(GroupId group, uint64_t number, Instant now);
  void OnDropped(PartitionId partition) { registry_.OnDropped(partition); }

  // See Node.
  [[nodiscard]] StepResult OnStep(const Step& step, Instant now);
  [[nodiscard]] std::vector<GroupReport> Reports() const;
  void SendStep(NodeId leader, const Step& step, Instant now);

 private:
  void StartFounding(PartitionId partition, RecoveredReplica found, Instant now);
  void StartReplica(RecoveredReplica found, Instant now);
  void OnRemoval(const Removal& removal, Instant now);
  [[nodiscard]] bool IsDesired(const Removal& removal) const;

  const Options options_;
  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // None before founding.
  std::optional<Replicas>& replicas_;  // Likewise.
  Snapshots& snapshots_;
  RoutingTable& routes_;
  Expiry& expiry_;
  RequestRouter& requests_;
  ReplicaRegistry registry_;
  Instant inquire_at_;
};

}  // namespace kvd::node
