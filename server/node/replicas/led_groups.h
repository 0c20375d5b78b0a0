// The groups that this node leads: their Raft beats, which travel with the node's heartbeats, and
// totals over all of them.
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
  // Call when the replica's leader changes, which includes its own election or deposition.
  void OnLeaderChanged(LocalReplica& replica);
  void Remove(const LocalReplica& replica);
  void ForgetPeer(NodeId peer) { beats_.erase(peer); }

  [[nodiscard]] const std::vector<LocalReplica*>& all() const { return leaders_; }

  // Rises whenever this node begins or ceases to lead a group.
  [[nodiscard]] uint64_t changes() const { return changes_; }

  // The partitions that are led here, and in which `peer` does not vote, or is to go.
  [[nodiscard]] std::vector<OwnedPartition> OwnedWithout(NodeId peer) const;

  // Adds to the frame for `peer` the Raft heartbeats of all active groups, and of the idle groups
  // that are due to send one (of all idle groups, if `of_all`). Returns false if none was added.
  bool Beat(NodeId peer, Frame& frame, Instant now, bool of_all = false);

  // The latest time at which this node was certainly the leader of all groups that it leads now.
  // `seen_by` returns the send time of the newest heartbeat that a node has echoed.
  [[nodiscard]] Instant LedSince(const std::function<Instant(NodeId)>& seen_by, Instant now) const;

  // Counts the under-replicated groups. Ignores whether a voter's node is down.
  [[nodiscard]] Weakened FindWeakened() const;

  // How far the followers on `peer` are behind, summed over all groups that this node leads.
  [[nodiscard]] raft::Lag LagOf(NodeId peer) const;

 private:
  std::vector<LocalReplica*> leaders_;  // Local leaders, by partition; about 1/3 of all replicas.
  std::map<NodeId, uint32_t> beats_;    // The number of Beat() calls per peer.
  uint64_t changes_ = 0;
};

}  // namespace kvd::node
