// Keeps this node's topology current, from founding or joining on. Fetches a newer topology when a
// peer has one, and sends its own to peers that are behind. Also decides with which members to keep
// links, and at which addresses.
//
// Shard 0 does this work, and passes every topology to the other shards.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <optional>
#include <set>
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
  ClusterMembership(std::vector<topology::Peer> listed, Context& context, Effects& effects,
                    PeerOutbox& outbox, const std::optional<Peers>& peers,
                    topology::Founding& founding, SystemGroupClient& system)
      : listed_(std::move(listed)),
        context_(context),
        effects_(effects),
        outbox_(outbox),
        peers_(peers),
        founding_(founding),
        system_(system) {}

  // Moves the I/O that `founding_` requests into the node's Effects. Call after each event for it.
  void TakeFoundingEffects();

  // Puts the first topology into effect by setting it in Context.
  void Adopt();

  // Call when a newer topology takes effect. Returns false if this node was removed and must stop.
  [[nodiscard]] bool AdoptNext(Instant now);

  // Passes the current topology to the other shards, and updates the links.
  void Publish();

  // Accepts a newer topology, which takes effect once it is on disk.
  void Supersede(const topology::Topology& newer);

  // Compares the peer's epoch with the local one, and requests or sends the newer topology.
  void OnMembership(NodeId peer, const topology::Envelope& envelope, const Membership& membership);

  // Periodically sends Hello to unreachable members, which may not know this node's address.
  void SeekSilent(Instant now);

  // Sends a large Hello to each reachable member, unless it has done so in the last 200 ms.
  void CheckPaths(Instant now);

  // Closes the links to former members that have had time to learn of their removal.
  void ForgetDeparted(Instant now);

  // Whether a reachable peer may still count a node that has just been removed as a member.
  [[nodiscard]] bool IsRemovalSpreading() const;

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
  const std::optional<Peers>& peers_;  // nullopt until the node has a topology.
  topology::Founding& founding_;
  SystemGroupClient& system_;
  std::vector<topology::Member> members_;  // The members in the last adopted topology.
  std::vector<topology::Job> jobs_;        // Its jobs.

  // New addresses that members have announced. The system group may need a link to the new address
  // before it can commit the change.
  std::map<NodeId, std::string> said_to_be_at_;
  std::set<NodeId>
      at_this_epoch_;  // The peers known to have this topology, while a removal spreads.
  Instant fetch_at_ = Instant::min();
  Instant seek_at_ = context_.now;
  Instant check_paths_at_ = Instant::min();
  bool has_left_ = false;
};

}  // namespace kvd::node
