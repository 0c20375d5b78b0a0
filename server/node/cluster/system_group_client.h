// What a node and the leader of the system group tell each other: who asks to join or has moved,
// who is silent, how the groups are doing, and what was decided about newcomers. The leader may be
// at this very node; SystemGroup then is what it knows and decides.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/types.h"
#include "common/uuid.h"
#include "server/node/cluster/system_group.h"
#include "server/node/core/context.h"
#include "server/node/core/liveness_reports.h"
#include "server/node/core/membership.h"
#include "server/node/core/messages.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/replicas.h"
#include "server/topology/founding.h"

namespace kvd::node {

class SystemGroupClient {
 public:
  SystemGroupClient(const Context& context, PeerOutbox& outbox, const std::optional<Peers>& peers,
                    const std::optional<Replicas>& replicas, const DiskSpace& disk,
                    topology::Founding& founding, SystemGroup& system)
      : context_(context),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        disk_(disk),
        founding_(founding),
        system_(system) {}

  // The replica of the system group here may have started to lead it, or ceased to.
  void OnLeaderChanged();

  // What `peer` says, as the leader or to it.
  void OnMembership(NodeId peer, const topology::Envelope& envelope, const Membership& membership);

  // Tells the leader of a node that introduced itself: it asks to join, or has moved. If that is
  // lost, the node will introduce itself again.
  void Announce(const topology::NodeCard& card);

  // Why the leader does not do what is due, as it said last; empty: it does.
  [[nodiscard]] const std::string& halted() const { return halted_; }

  // For the leader, which is at this node: asks every member for its liveness report, and tells a
  // newcomer, by way of the member that announced it, what was decided.
  void Poll(Term term);
  void SendJoinAnswer(JoinAnswer answer);

 private:
  [[nodiscard]] std::optional<NodeId> Leader() const;
  [[nodiscard]] LivenessReport ReportLiveness(Term asked_in) const;

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;        // None before founding.
  const std::optional<Replicas>& replicas_;  // Likewise.
  const DiskSpace& disk_;
  topology::Founding& founding_;
  SystemGroup& system_;
  std::string halted_;
  OwnerHint leader_;                   // As it said itself; a replica of the group knows better.
  std::map<Uuid, NodeId> announcers_;  // Which member announced a node to this one, the leader.
};

}  // namespace kvd::node
