// Remembers this node's recent faults, which a look at one instant would miss. Heartbeats carry the
// report, so every member can show it. A node reports only what it has met itself. It thus accuses
// no peer: kvctl believes a broken link only if both ends report it.
//
// Crashes, pauses and broken links are reported from their third time on, until 15 minutes have
// passed without one. They count as ongoing for three times their average distance, and at least
// 15 s. After crashes at 0, 10 and 20 s, that is until 50 s. The other kinds are states, which are
// reported for as long as their source repeats them. A node counts as being at its limit of
// snapshots for a minute after it has dropped one, because abandoned snapshots last that long.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/incident.h"
#include "common/types.h"

namespace kvd::node {

class Incidents {
 public:
  static constexpr size_t kMaxOfKind = 8;  // Further peers and addresses are left out.

  // Counts one occurrence. Those with the same kind, node and detail make one incident.
  void Note(const Incident& incident, Instant at, Duration paused = {});

  // This node has sent its heartbeats `late_by` too late. Much lateness is a pause.
  void OnBeat(Duration late_by, Instant now);

  // A link counts as broken when the same process is reached again, after the link was closed or
  // the peer was suspected for some time. It does not count if this node was paused meanwhile.
  void OnLost(NodeId peer, bool is_closed, Instant now);
  void OnRestarted(NodeId peer) { broken_from_.erase(peer); }
  void OnReached(NodeId peer, const std::string& name, Instant now);

  // All shards together have dropped `total` snapshots for lack of memory since the node started.
  void SetDisplacedSnapshots(uint64_t total, Instant now);

  // `peer` is no member any more, perhaps because the second process of its name has replaced it.
  void ForgetPeer(NodeId peer);

  [[nodiscard]] std::vector<Incident> Report(Instant now) const;

 private:
  struct Series {
    Incident incident;
    Instant first_at;
    Instant last_at;
    Instant forgotten_at = {};
    Duration paused{};  // The sum of the pauses.
  };

  std::vector<Series> series_;
  std::map<NodeId, Instant> broken_from_;  // For each lost peer, from when its loss counts.
  Instant resumed_at_ = Instant::min();    // When this node's latest pause ended.
  uint64_t displaced_snapshots_ = 0;
};

}  // namespace kvd::node
