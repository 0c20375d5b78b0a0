// This node's view of the other members: whether their link is up, when they were last heard, what
// they reported about themselves, and thus whether to send them work.
//
// Pure. Threading: confined to the node.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/log.h"
#include "common/types.h"
#include "server/heartbeat/failure_detector.h"
#include "server/heartbeat/lateness.h"
#include "server/heartbeat/pacer.h"
#include "server/node/core/messages.h"
#include "server/node/core/settings.h"
#include "server/node/core/view.h"
#include "server/topology/topology.h"

namespace kvd::node {

class Peers {
 public:
  using Options = PeerOptions;

  Peers(Options options, Shard shard, const topology::Topology& topology, NodeId self, Instant now);

  void SetMembers(const topology::Topology& topology, NodeId self, Instant now);

  void OnLinkUp(NodeId peer);
  void OnLinkDown(NodeId peer, Instant now);

  // Records that `peer` refused a connection twice in a row.
  void OnRefused(NodeId peer, Instant now);
  void OnLargeAnswer(NodeId peer, Instant now) { peers_.at(peer).large_at = now; }

  // Records a frame from `peer`. Returns true if the peer has restarted, that is, if its previous
  // frame had another incarnation.
  [[nodiscard]] bool OnFrame(NodeId peer, const Incarnation& incarnation,
                             const std::optional<Heartbeat>& heartbeat, Instant now);

  // Records a frame to or from `peer`. If it carries work, the peer may not pause its heartbeats.
  void OnTraffic(NodeId peer, const Frame& frame, Instant now);

  [[nodiscard]] heartbeat::Pacer& pacer() { return pacer_; }

  // Advance() updates the health of all peers, and returns the changes and their log lines.
  struct Changes {
    std::vector<heartbeat::HealthChange> health;
    std::vector<LogLine> log;
  };
  [[nodiscard]] Changes Advance(Instant now);

  // Returns true once per heartbeat interval, when heartbeats are due. If a peer's heartbeat has
  // just woken this node (`awake`), they are due up to half an interval early. Nodes thus come to
  // send at the same moments, and wake up less often.
  [[nodiscard]] bool IsTimeToBeat(Instant now, bool awake = false);
  [[nodiscard]] Duration TakeBeatDelay() { return std::exchange(beat_delay_, {}); }

  // Time since `peer` was last heard, not counting a granted pause; nullopt: never heard.
  [[nodiscard]] std::optional<Duration> HeardAgo(NodeId peer, Instant now) const;

  // Whether the link to `peer` is up and the peer is not suspected.
  [[nodiscard]] bool IsReachable(NodeId peer) const;

  [[nodiscard]] std::set<NodeId> Unreachable() const;

  // The reachable peers that show no sign of failure. Heartbeats carry this list.
  [[nodiscard]] std::vector<NodeId> Heard(Instant now) const;

  // Whether the node `by` says that it reaches `peer`, in a report made after we lost `peer`.
  [[nodiscard]] bool IsReachableBy(NodeId by, NodeId peer) const;

  // False if `peer` has sent no heartbeat yet, or reports that it is draining or unfit to lead, or
  // if one of its shards is silent.
  [[nodiscard]] bool IsFit(NodeId peer) const;

  // Whether `peer` reports that it is slow; see SlownessDetector.
  [[nodiscard]] bool IsSlow(NodeId peer) const;

  // Whether `peer` is reachable, and would be fit to lead if it were not slow.
  [[nodiscard]] bool IsOnlySlow(NodeId peer) const;

  // The latest heartbeat of each shard of `peer` that this shard hears. REQUIRES: it is a member.
  [[nodiscard]] const std::map<uint32_t, Heartbeat>& HeartbeatsOf(NodeId peer) const {
    return peers_.at(peer).told;
  }

  // The shard count that `peer` reported; 1 if unknown.
  [[nodiscard]] uint32_t ShardsOf(NodeId peer) const;

  [[nodiscard]] bool MayLead(NodeId peer) const { return IsReachable(peer) && IsFit(peer); }

  // Of the peer's replica of the partition. One on a draining node is unavailable.
  [[nodiscard]] Fitness FitnessOf(NodeId peer, PartitionId partition) const;
  [[nodiscard]] Soundness SoundnessOf(NodeId peer, PartitionId partition) const;

  // The longest Heartbeat::disk_delay of the reachable peers.
  [[nodiscard]] Duration LongestDiskDelay() const;

  // The longest Heartbeat::data_delay of the peer's shards; Duration::max() if it is stalled.
  [[nodiscard]] Duration DataDelayOf(NodeId peer) const;

  // The largest partition, in bytes, for which `peer` has disk space to take puts; nullopt: any.
  [[nodiscard]] std::optional<uint64_t> TakesUpTo(NodeId peer) const;

  // Whether `peer` refuses connections, or has been suspected for `down_after`.
  [[nodiscard]] bool IsDown(NodeId peer, Instant now) const;

  // Whether `peer` has been suspected for `down_after`, for whatever reason.
  [[nodiscard]] bool IsLongLost(NodeId peer, Instant now) const;

  // The lag of this node's replicas, according to the peers' latest heartbeats.
  [[nodiscard]] raft::Lag OwnLag() const;

  [[nodiscard]] Weakened SumOfWeakened() const;

  // Why `peer` is unreachable, for error messages: "connection refused", "silent" and the like.
  [[nodiscard]] std::string WhyUnreachable(NodeId peer) const;

  // The suspected peers, and how long each has been silent.
  [[nodiscard]] std::map<NodeId, Duration> Silences(Instant now) const;

  // Fills in the state and load of `peer` in `view`, but not NodeView::card.
  void Describe(NodeId peer, Instant now, NodeView& view) const;

  // The round-trip time to each peer, rounded down to 10 ms, which is precise enough for timeouts.
  // Peers closer than 10 ms are omitted.
  [[nodiscard]] std::map<NodeId, Duration> RoundTrips() const;

  // The unrounded round-trip time to `peer`; Duration::max() if it is unknown or unreachable.
  [[nodiscard]] Duration DistanceTo(NodeId peer) const;

  // Sets the timestamps of a heartbeat for `peer`. `led_since`: a time at which this node was
  // certainly the leader of all groups that it leads now.
  void Stamp(NodeId peer, Instant led_since, Instant now, Heartbeat& heartbeat) const;

  // The send time of the newest heartbeat that `peer` echoed; Instant::min(): none on this link.
  [[nodiscard]] Instant SeenBy(NodeId peer) const;

  // The latest Heartbeat::sent of `peer`, or 1 if there is none. A forwarded write carries it.
  [[nodiscard]] uint64_t LatestStampOf(NodeId peer) const;

  // Whether a write of `peer` with this Forward::seen may have been forwarded before the peer's
  // latest silence of Context::kPause ended. Its client may have written a newer value since.
  [[nodiscard]] bool MayPredateSilence(NodeId peer, uint64_t seen, Instant now) const;

  // The worst delay of this node's own heartbeats in the last one to two minutes.
  [[nodiscard]] Duration Late(Instant now) const { return lateness_.Worst(now); }

  [[nodiscard]] std::vector<NodeId> ids() const;
  [[nodiscard]] Instant NextWakeAt() const;

  // When IsTimeToBeat() is next true. Without peers, NextWakeAt() does not include this time.
  [[nodiscard]] Instant beat_at() const { return beat_at_; }

 private:
  void Confirm(NodeId reporter, const std::vector<NodeId>& hears, Instant now);

  struct Peer {
    std::string name;
    bool linked = false;
    Instant lost_at = Instant::min();             // When the peer last became unreachable.
    std::optional<Incarnation> incarnation = {};  // The incarnation in its latest frame.
    // The latest heartbeat from each of the peer's shards. Cleared when the peer restarts.
    std::map<uint32_t, Heartbeat> told = {};
    // For each shard in `told`: how many heartbeats of the others have arrived since its last one.
    std::map<uint32_t, uint64_t> overtaken = {};
    std::vector<NodeId> hears = {};    // Members that it last reported reaching; sorted.
    Instant told_at = Instant::min();  // When the latest heartbeat arrived.
    uint64_t suspicions = 0;
    // The Heartbeat::sent values of the peer's recent heartbeats, each with its local arrival time.
    std::deque<std::pair<uint64_t, Instant>> stamps = {};
    std::optional<Duration> round_trip = {};
    std::optional<Instant> large_at = {};
    // When its latest silence of at least Context::kPause ended.
    Instant resumed_at = Instant::min();
  };

  void NotePace(NodeId peer, const Heartbeat& heartbeat, Instant now);
  void NoteRoundTrip(NodeId id, Peer& peer, const Heartbeat& heartbeat, Instant now);
  [[nodiscard]] bool IsDividedAsHere(const Peer& peer) const;
  [[nodiscard]] bool HasSilentShard(const Peer& peer) const;

  const Options options_;
  const Shard shard_;
  std::map<NodeId, Peer> peers_;
  heartbeat::FailureDetector detector_;
  heartbeat::Pacer pacer_{detector_};
  heartbeat::Lateness lateness_;
  Instant beat_at_;
  Duration beat_delay_{};  // How late IsTimeToBeat() was when it last returned true.
};

}  // namespace kvd::node
