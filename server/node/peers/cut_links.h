// Finds pairs of members that are up and cannot reach each other. Their keys are still served by
// way of a third node, but the cluster does not survive the loss of that one.
//
// Heartbeats name the members that their sender hears. If a peer and this node disagree about a
// third member, the link of one of them to it is cut. They also disagree for a moment whenever a
// member starts or stops, so only a disagreement that lasts counts.
//
// Pure. Threading: confined to the node.

#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/view.h"
#include "server/node/peers/peers.h"

namespace kvd::node {

class CutLinks {
 public:
  static constexpr Duration kLasting = std::chrono::seconds(1);

  CutLinks(const Context& context, const std::optional<Peers>& peers)
      : context_(context), peers_(peers) {}

  // REQUIRES: founded, for both.
  void OnHeartbeat(NodeId peer, const Heartbeat& heartbeat);
  [[nodiscard]] std::vector<CutLink> Find() const;

 private:
  struct Disagreement {
    bool peer_hears = false;  // This node does the opposite.
    Instant since;
    Instant until;  // The peer's latest heartbeat.
  };

  const Context& context_;
  const std::optional<Peers>& peers_;                               // None before founding.
  std::map<NodeId, std::map<NodeId, Disagreement>> disagreements_;  // With whom, and about whom.
};

}  // namespace kvd::node
