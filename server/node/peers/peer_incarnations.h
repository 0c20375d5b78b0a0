// Decides whose frames a node accepts. It does not accept frames from:
//   - a release that is too old to read the cluster's formats;
//   - a process whose disk was rolled back or copied, and so has lost what the peer promised
//     earlier. The process is notified;
//   - a restarted process, until its new incarnation is recorded on disk. Its frames are held
//     back until then.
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

  // Call once the node has a topology. `recorded`: the incarnations found on disk, if any.
  void Start(std::optional<topology::IncarnationTable> recorded);

  // Returns whether to handle `frame` now. If not, it is dropped, or moved into a queue for later.
  [[nodiscard]] bool Accept(NodeId peer, Frame& frame);

  // Called on shard 0 when Effects::incarnations is durable. Informs the other shards.
  void OnStored();

  // Adopts the table of peer incarnations that shard 0 has stored.
  void TakeOver(topology::IncarnationTable incarnations) {
    incarnations_ = std::move(incarnations);
  }

  // Returns the held-back frames in order of arrival, to be passed to Accept() again.
  [[nodiscard]] std::vector<std::pair<NodeId, Frame>> TakeHeldBack();

  void OnLinkDown(NodeId peer);

  void KeepOnly(const topology::Topology& topology);

  // How many write batches `member` last said its log has synced; 0: no report since this start.
  [[nodiscard]] uint64_t HeardLogOf(const Uuid& member) const { return heard_logs_.Find(member); }

 private:
  [[nodiscard]] bool IsTooOld(NodeId peer, const topology::Envelope& envelope);
  [[nodiscard]] bool IsOfOlderDisk(NodeId peer, const Frame& frame);
  void LogOlderDisk(NodeId peer, LogField is, LogField was);
  void Store();

  // Handle a peer's report that this node's disk was rolled back or copied.
  void OnSuperseded(NodeId peer, const Incarnation& latest);
  void OnForgotten(NodeId peer, const ForgottenLog& forgotten);
  void StopFor(const std::string& evidence);

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<topology::IncarnationTable> incarnations_;  // nullopt until Start().
  // How long each peer said its log is. This includes every write it acknowledged to this shard.
  HeardLogs heard_logs_;
  std::vector<std::pair<NodeId, Frame>> held_back_;
  std::set<NodeId> too_old_;  // Peers already logged as too old on their current link.
};

}  // namespace kvd::node
