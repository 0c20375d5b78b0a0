// The groups that are led here: what their leaders tell the other members with every heartbeat, and
// what follows from all of them together.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/replicas/local_replica.h"

namespace kvd::node {

class LedGroups {
 public:
  // The replica has another leader than before, or ceased to be one.
  void OnLeaderChanged(LocalReplica& replica);
  void Remove(const LocalReplica& replica);

  // Puts the lines of the groups into a frame for `peer`: of all in which something happens, and of
  // some of the others, or `of_all`. False: there was none to put.
  bool Beat(NodeId peer, Frame& frame, bool of_all = false);

  // This node surely led then whatever it leads now. `seen_by`: when what a node has surely seen
  // was sent.
  [[nodiscard]] Instant LedSince(const std::function<Instant(NodeId)>& seen_by, Instant now) const;

  // The groups that lack replicas. Whether a voter's node is down is for others to say.
  [[nodiscard]] Weakened FindWeakened() const;

  // What `peer` has yet to receive.
  [[nodiscard]] raft::Lag LagOf(NodeId peer) const;

 private:
  std::vector<LocalReplica*> leaders_;  // In order of partitions: about a third of all replicas.
  std::map<NodeId, uint32_t> beats_;    // How many frames Beat() was asked to fill.
};

}  // namespace kvd::node
