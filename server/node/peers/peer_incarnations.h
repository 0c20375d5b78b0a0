// Decides to which peers a node listens. Not heard are:
//   - a release that is too old for the cluster: it could not read what is written here;
//   - a process whose disk is older than what the peer has said before, because it was rolled back
//     or copied: it has forgotten what it promised, and is told so;
//   - a restarted process, until its new incarnation is recorded on disk: its frames are held back
//     until then.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/log.h"
#include "common/types.h"
#include "common/uuid.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/peers/heard_logs.h"
#include "server/node/peers/peer_outbox.h"
#include "server/topology/incarnation_table.h"
#include "server/topology/topology.h"

namespace kvd::node {

class PeerIncarnations {
 public:
  PeerIncarnations(const Context& context, Effects& effects, PeerOutbox& outbox)
      : context_(context), effects_(effects), outbox_(outbox) {}

  // The node is founded. `recorded`: what an earlier run of it left on disk; nullopt: nothing.
  void Start(std::optional<topology::IncarnationTable> recorded);

  // Whether the frame is to be handled now. If not, it is dropped, or moved from and held back.
  [[nodiscard]] bool Accept(NodeId peer, Frame& frame);

  // The record of Effects::incarnations is on disk. For the first shard, which tells the others.
  void OnStored();

  // The first shard recorded these.
  void TakeOver(topology::IncarnationTable incarnations) {
    incarnations_ = std::move(incarnations);
  }

  // The frames that were held back, in the order in which they came: Accept() decides anew.
  [[nodiscard]] std::vector<std::pair<NodeId, Frame>> TakeHeldBack();

  void OnLinkDown(NodeId peer);

  // Forgets who is no member.
  void KeepOnly(const topology::Topology& topology);

  // How many batches of its log a member was heard to hold, since this node runs.
  [[nodiscard]] uint64_t HeardLogOf(const Uuid& member) const { return heard_logs_.Find(member); }

 private:
  [[nodiscard]] bool IsTooOld(NodeId peer, const topology::Envelope& envelope);
  [[nodiscard]] bool IsOfOlderDisk(NodeId peer, const Frame& frame);
  void LogOlderDisk(NodeId peer, LogField is, LogField was);
  void Store();

  // A peer said that the disk of this node is older than what this node has said.
  void OnSuperseded(NodeId peer, const Incarnation& latest);
  void OnForgotten(NodeId peer, const ForgottenLog& forgotten);
  void StopFor(const std::string& evidence);

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<topology::IncarnationTable> incarnations_;  // nullopt before founding.
  HeardLogs heard_logs_;  // Of this shard: everything that was acknowledged to it is in them.
  std::vector<std::pair<NodeId, Frame>> held_back_;
  std::set<NodeId> too_old_;  // Logged once per link.
};

}  // namespace kvd::node
