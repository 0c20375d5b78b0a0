// Decides which peers get a heartbeat, so that an idle node sends about as many in a large cluster
// as in a small one.
//
// Each heartbeat grants its receiver a pause: a time in which it may send nothing without counting
// as silent. Two nodes both use the shorter of the pauses that they grant each other.
//
//   the peer                                          its pause
//   is a neighbour: the next live id above or below   none
//   has exchanged work with this node lately          none
//   is suspected or missed                            none
//   leads or follows this node in an idle group       350 ms, which the group's beats allow
//   any other                                         50 to 100 ms for each member of the cluster
//
// When a neighbour has been silent for half its timeout, a node reports it as missed to all peers.
// Each peer then cancels the pause that it granted the missed node, which answers at once if it is
// healthy, and waits for the other half of the timeout. All nodes thus suspect a frozen node as
// soon as they would without pauses, and none relies on another node's report alone.
//
// Pure: no clock, no timer, no I/O. Calls about unknown peers are ignored.
//
// Threading: confined to the shard that runs the node's heartbeats.
#pragma once

#include <bitset>
#include <chrono>
#include <cstdint>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/heartbeat/failure_detector.h"

namespace kvd::heartbeat {

// Clusters of up to this many members do not pause heartbeats.
inline constexpr size_t kFewMembers = 9;

// Pauses are off if the heartbeat interval is longer than this, as healthy peers would seem late.
inline constexpr Duration kMaxPacedInterval = std::chrono::milliseconds(100);

class Pacer {
 public:
  // `detector` watches the same peers, and must outlive the pacer.
  explicit Pacer(FailureDetector& detector) : detector_(detector) {}
  Pacer(const Pacer&) = delete;
  Pacer& operator=(const Pacer&) = delete;

  // Unless `enabled`, the pacer neither grants nor takes pauses. REQUIRES: `peers` is sorted.
  void SetPeers(NodeId self, const std::vector<NodeId>& peers, bool enabled);
  [[nodiscard]] bool is_enabled() const { return enabled_; }

  // Call when the link to `peer` opens or closes. Cancels the pauses granted in both directions.
  void OnLinkChanged(NodeId peer, Instant now);

  // Grants `peer` no pause for the next second. Call when work depends on that peer.
  void Watch(NodeId peer, Instant now);

  // Records that a Raft group's heartbeat was sent to `peer` or received from it.
  void OnSharedGroup(NodeId peer, Instant now);

  // Records that `peer` allows this node to wait for `pause` between heartbeats. If several of
  // its shards send heartbeats here, `shard` tells them apart. REQUIRES: `shard` < 64.
  void OnGrant(NodeId peer, Duration pause, Instant now, uint32_t shard = 0);

  // Records that another node has not heard `peer` for half its failure timeout.
  void OnMissed(NodeId peer, Instant now);

  // Sends `peer` a heartbeat without waiting for the next interval.
  void SendSoon(NodeId peer, Instant now);

  // Sends every peer a heartbeat at the next interval, so that all learn of this node's new state.
  void TellAll();

  struct Due {
    NodeId peer;
    Duration grant{};
    bool is_sparse = false;  // This node pauses its heartbeats before or after this one.
  };

  // Returns the heartbeats to send now. Between regular intervals (`!is_beat`), only urgent ones.
  [[nodiscard]] std::vector<Due> TakeDue(bool is_beat, Instant now);

  // The neighbours (see above) that were silent for half their timeout at the last TakeDue().
  [[nodiscard]] const std::vector<NodeId>& missed() const { return missed_; }

  // When a heartbeat must next be sent outside the regular interval; Instant::max() if never.
  [[nodiscard]] Instant NextUrgentAt() const;

 private:
  struct Peer {
    NodeId id;
    bool is_urgent = false;
    bool is_wanted = false;  // Send a heartbeat at the next interval, even during a pause.
    // The peer's shards that sent a heartbeat since this node's last one, and those that sent none
    // between its last two.
    std::bitset<64> has_spoken = {};
    std::bitset<64> spoke_twice = {};
    Instant sent_at = {};
    Duration pause{};    // How long after `sent_at` this node may send the peer no heartbeat.
    Duration granted{};  // The pause that this node granted the peer.
    Duration allowed{};  // The pause that the peer granted this node.
    Instant watched_until = Instant::min();
    Instant shares_until = Instant::min();
  };

  [[nodiscard]] Peer* Find(NodeId id);
  void Hurry(Peer& peer, Instant now);
  [[nodiscard]] bool MayBeUnread(Instant overdue_at, Instant now);
  void FindMissed(Instant now);
  void WatchNeighbours(Instant now);
  [[nodiscard]] Duration GrantFor(const Peer& peer, Instant now) const;
  [[nodiscard]] Due Send(Peer& peer, Instant now);

  FailureDetector& detector_;
  NodeId self_;
  bool enabled_ = false;
  std::vector<Peer> peers_;  // Sorted by id.
  std::vector<NodeId> neighbours_;
  std::vector<NodeId> missed_;
  Instant reads_until_ = Instant::min();
  Instant urgent_at_ = Instant::max();
};

}  // namespace kvd::heartbeat
