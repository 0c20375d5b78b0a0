// Follows who is in the cluster: from founding on, or from joining it, this node holds the
// topology, asks for a newer one when a peer has it, and hands its own to peers that are behind. It
// also says with which members to keep links, and where they are.
//
// The first shard does this for all. The others get every topology from it.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/cluster/system_group_client.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/topology/founding.h"
#include "server/topology/topology.h"

namespace kvd::node {

class ClusterMembership {
 public:
  // `listed`: the other nodes of the cluster file.
  ClusterMembership(std::vector<topology::Peer> listed, Instant now, Context& context,
                    Effects& effects, PeerOutbox& outbox, const std::optional<Peers>& peers,
                    topology::Founding& founding, SystemGroupClient& system)
      : listed_(std::move(listed)),
        context_(context),
        effects_(effects),
        outbox_(outbox),
        peers_(peers),
        founding_(founding),
        system_(system),
        seek_at_(now) {}

  // Carries out what Founding wants. Call it after every event that Founding was told.
  void TakeFoundingEffects();

  // The first topology is in force here: Context names it from now on.
  void Adopt();

  // A newer topology is in force here. False: this node is no member any more, and has to stop.
  [[nodiscard]] bool AdoptNext(Instant now);

  // Tells the other shards of the topology in force, and makes links follow it.
  void Publish();

  // A newer topology was decided: it is in force here once it is on the disk.
  void Supersede(const topology::Topology& newer);

  // Compares the topology of `peer` with the one here, and exchanges it.
  void OnMembership(NodeId peer, const topology::Envelope& envelope, const Membership& membership);

  // Calls members that are not heard, if it is time to: they may not know where this node is.
  void SeekSilent(Instant now);

  // Ends the links to former members that had time to learn that they were removed.
  void ForgetDeparted(Instant now);

  [[nodiscard]] bool has_left() const { return has_left_; }

 private:
  void Leave();
  void OnTopology(NodeId peer, const std::string& record);
  void NoteAddress(const topology::NodeCard& card);
  [[nodiscard]] LinkSet MakeLinkSet() const;

  const std::vector<topology::Peer> listed_;
  Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // None before founding.
  topology::Founding& founding_;
  SystemGroupClient& system_;
  std::vector<topology::Member> members_;  // Of the topology that was adopted last.

  // Where members say that they are. The system group may need a link there before it can decide
  // it.
  std::map<NodeId, std::string> said_to_be_at_;
  Instant fetch_at_ = Instant::min();
  Instant seek_at_;
  bool has_left_ = false;
};

}  // namespace kvd::node
