// Exchanges messages with the leader of the system group. A node passes on requests to join or to
// change an address, and reports its silent peers and the state of its groups. The leader answers
// the joining nodes. If this node is the leader, the messages go to its own SystemGroup.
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

  // Call when the local replica of the system group may have gained or lost leadership.
  void OnLeaderChanged();

  // Handles messages from the system group's leader, or from a peer that thinks this node leads it.
  void OnMembership(NodeId peer, const topology::Envelope& envelope, const Membership& membership);

  // Tells the leader about a node that asks to join or has a new address. Losing the message is
  // harmless, because that node repeats its request.
  void Announce(const topology::NodeCard& card);

  // Sends this node's request to the leader, if one is known.
  void Send(const RenewalRequest& request);

  // Why the system group's leader holds back a change, as it last reported; empty if it does not.
  [[nodiscard]] const std::string& halted() const { return halted_; }

  // For the leader only. Poll() asks every member for its liveness report. SendJoinAnswer()
  // responds to a joining node through the member that announced it.
  void Poll(Term term);
  void SendJoinAnswer(JoinAnswer answer);

 private:
  [[nodiscard]] std::optional<NodeId> Leader() const;
  [[nodiscard]] LivenessReport ReportLiveness(Term asked_in) const;

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;        // nullopt until the node has a topology.
  const std::optional<Replicas>& replicas_;  // nullopt until the node has a topology.
  const DiskSpace& disk_;
  topology::Founding& founding_;
  SystemGroup& system_;
  std::string halted_;
  // The last leader to ask for a report. Used if no local system group replica hears a leader.
  OwnerHint leader_;
  std::map<Uuid, NodeId> announcers_;  // On the leader: the member that announced each node.
};

}  // namespace kvd::node
