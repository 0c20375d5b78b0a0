// Decides which peers get a heartbeat, so that an idle node sends about as many in a large cluster
// as in a small one.
//
// Each heartbeat grants its addressee a pause, which the failure detector does not count as
// silence. Both nodes of a pair keep to the shorter of their two grants.
//
//   the peer                                          its pause
//   is a neighbour: the next live id above or below   none
//   has exchanged work with this node lately          none
//   is suspected or missed                            none
//   leads or follows this node in an idle group       350 ms, which the group's beats allow
//   any other                                         50 to 100 ms for each member of the cluster
//
// A node whose neighbour is half way to suspicion tells all peers that it misses the neighbour.
// They withdraw their grants, which a healthy node answers at once, and wait for the other half of
// the timeout. All nodes thus suspect a frozen node as soon as without pauses, and none of them
// does so only because another one says it.
//
// Pure: no clock, no timer, no I/O. Calls about unknown peers are ignored.
//
// Threading: confined to the shard that runs the node's heartbeats.
#pragma once

#include <chrono>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/heartbeat/failure_detector.h"

namespace kvd::heartbeat {

// A cluster of so many members is cheap enough without pauses.
inline constexpr size_t kFewMembers = 9;

// With a longer interval, a punctual neighbour would be overdue before its next heartbeat.
inline constexpr Duration kMaxPacedInterval = std::chrono::milliseconds(100);

class Pacer {
 public:
  // `detector` watches the same peers, and must outlive the pacer.
  explicit Pacer(FailureDetector& detector) : detector_(detector) {}
  Pacer(const Pacer&) = delete;
  Pacer& operator=(const Pacer&) = delete;

  // Unless it is `enabled`, the pacer grants and takes no pauses. REQUIRES: `peers` is sorted.
  void SetPeers(NodeId self, const std::vector<NodeId>& peers, bool enabled);
  [[nodiscard]] bool is_enabled() const { return enabled_; }

  // The link to `peer` opened or closed, which ends the grants of both sides.
  void OnLinkChanged(NodeId peer, Instant now);

  // Withdraws the grant of `peer` for a second, because something depends on that peer.
  void Watch(NodeId peer, Instant now);

  // The beat of a group went to `peer`, or came from it.
  void OnSharedGroup(NodeId peer, Instant now);

  // A heartbeat of `peer` grants this node a pause.
  void OnGrant(NodeId peer, Duration pause, Instant now);

  // Another node misses `peer`.
  void OnMissed(NodeId peer, Instant now);

  // This node has news: every peer is due at the next beat.
  void TellAll();

  // A heartbeat that the caller has to send now.
  struct Due {
    NodeId peer;
    Duration grant{};
    bool is_sparse = false;  // A pause precedes or follows it.
  };

  // `is_beat`: a heartbeat interval is over. Otherwise only urgent heartbeats are due.
  [[nodiscard]] std::vector<Due> TakeDue(bool is_beat, Instant now);

  // The neighbours that were overdue at the last TakeDue(). Its heartbeats name them.
  [[nodiscard]] const std::vector<NodeId>& missed() const { return missed_; }

  // When a heartbeat becomes urgent; Instant::max() if none does.
  [[nodiscard]] Instant NextUrgentAt() const;

 private:
  struct Peer {
    NodeId id;
    bool is_urgent = false;
    bool is_wanted = false;    // At the next beat, whatever its pause is.
    bool has_spoken = false;   // Since our last heartbeat.
    bool spoke_twice = false;  // This node did, and heard no heartbeat in between.
    Instant sent_at = {};
    Duration pause{};    // That this node takes after `sent_at`.
    Duration granted{};  // By this node.
    Duration allowed{};  // By the peer.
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
