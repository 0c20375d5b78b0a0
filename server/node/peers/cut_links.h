// Detects network partitions between two members that are both up. Their keys are still served
// through a third node, but the cluster does not survive the loss of that node.
//
// A heartbeat lists the members that its sender can reach. If a peer and this node disagree about a
// third member, one of the two has lost its link to that member. They also disagree briefly
// whenever a member starts or stops, so only a lasting disagreement counts.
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

  // OnHeartbeat() compares the members that `peer` reaches with those that this node reaches.
  // Find() returns the pairs that cannot reach each other. REQUIRES: the node has a topology.
  void OnHeartbeat(NodeId peer, const Heartbeat& heartbeat);
  [[nodiscard]] std::vector<CutLink> Find() const;
  void ForgetPeer(NodeId peer) { disagreements_.erase(peer); }

 private:
  struct Disagreement {
    bool peer_hears = false;  // Whether the peer, rather than this node, reaches the third member.
    Instant since;
    Instant until;  // The time of the peer's latest heartbeat.
  };

  const Context& context_;
  const std::optional<Peers>& peers_;                               // nullopt without a topology.
  std::map<NodeId, std::map<NodeId, Disagreement>> disagreements_;  // By peer and third member.
};

}  // namespace kvd::node
