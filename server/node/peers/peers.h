// The other members as seen from here: whether their link is up, when they were last heard, what
// they told of themselves, and so whether to send them work.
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
#include "server/node/core/view.h"
#include "server/topology/topology.h"

namespace kvd::node {

class Peers {
 public:
  struct Options {
    Duration heartbeat_interval = std::chrono::milliseconds(100);

    // A peer silent for this long after it was first suspected counts as down.
    Duration down_after = std::chrono::milliseconds(1000);
    heartbeat::FailureDetector::Options detector;

    // Heartbeats pause only in clusters with more members.
    size_t few_members = heartbeat::kFewMembers;
  };

  // As `shard` of this node sees them.
  Peers(Options options, Shard shard, const topology::Topology& topology, NodeId self, Instant now);

  // The members are these now: who is new is watched, who is none any more is forgotten.
  void SetMembers(const topology::Topology& topology, NodeId self, Instant now);

  // The link to `peer` carries frames, or no longer does.
  void OnLinkUp(NodeId peer);
  void OnLinkDown(NodeId peer, Instant now);

  // `peer` refused a connection, twice in a row.
  void OnRefused(NodeId peer, Instant now);

  // A frame of `peer`, under the incarnation it names, arrived. True if it was heard under another
  // one before: it was restarted.
  [[nodiscard]] bool OnFrame(NodeId peer, const Incarnation& incarnation,
                             const std::optional<Heartbeat>& heartbeat, Instant now);

  // A frame goes to `peer`, or came from it. What it carries decides how closely `peer` is watched.
  void OnTraffic(NodeId peer, const Frame& frame, Instant now);

  [[nodiscard]] heartbeat::Pacer& pacer() { return pacer_; }

  // Re-grades peers. Returns what changed, and what to tell the operator.
  struct Changes {
    std::vector<heartbeat::HealthChange> health;
    std::vector<LogLine> log;
  };
  [[nodiscard]] Changes Advance(Instant now);

  // True once per heartbeat interval: send the heartbeats that are due. `awake`: a peer's heartbeat
  // just came, so that half the interval is enough: nodes that wake each other anyway do their
  // work at once, and wake less often.
  [[nodiscard]] bool IsTimeToBeat(Instant now, bool awake = false);

  // When the sender last heard `peer`, without its pause, for its heartbeat; nullopt: never.
  [[nodiscard]] std::optional<Duration> HeardAgo(NodeId peer, Instant now) const;

  // Work may be sent to `peer`: its link is up and it is not suspected.
  [[nodiscard]] bool IsReachable(NodeId peer) const;

  // The members for which this does not hold.
  [[nodiscard]] std::set<NodeId> Unreachable() const;

  // Reachable peers of which nothing hints that they are lost, for the heartbeats of this node.
  [[nodiscard]] std::vector<NodeId> Heard(Instant now) const;

  // `peer` is not reachable from here, but from `by`: it said so since this node lost `peer`.
  [[nodiscard]] bool IsReachableBy(NodeId by, NodeId peer) const;

  // `peer` said that it is about to stop, or should not own anything for another reason.
  [[nodiscard]] bool IsFit(NodeId peer) const;

  // Into how many shards `peer` said that it is divided; 1 if it has not.
  [[nodiscard]] uint32_t ShardsOf(NodeId peer) const;

  // Leadership can be given to `peer`.
  [[nodiscard]] bool MayLead(NodeId peer) const { return IsReachable(peer) && IsFit(peer); }

  // What `peer` said that its disk has room for, see Room.
  [[nodiscard]] std::optional<uint64_t> TakesUpTo(NodeId peer) const;

  // It has been suspected for so long, or for such a reason, that it may be taken for gone.
  [[nodiscard]] bool IsDown(NodeId peer, Instant now) const;

  // What this node has yet to receive, as its peers said last.
  [[nodiscard]] raft::Lag OwnLag() const;

  // Of the groups that reachable peers lead, as they said last.
  [[nodiscard]] Weakened SumOfWeakened() const;

  // Why it is not reachable, for messages: "connection refused", "silent", "not connected".
  [[nodiscard]] std::string WhyUnreachable(NodeId peer) const;

  // Who is suspected, and for how long nothing was heard of it.
  [[nodiscard]] std::map<NodeId, Duration> Silences(Instant now) const;

  // Fills in what is known of `peer` beside its card.
  void Describe(NodeId peer, Instant now, NodeView& view) const;

  // How long it takes to each peer and back, at best: in whole tens of milliseconds, which is
  // enough for timeouts to follow; who is nearer is not named.
  [[nodiscard]] std::map<NodeId, Duration> RoundTrips() const;

  // The exact round trip; Duration::max() if it is unknown or the peer is not reachable.
  [[nodiscard]] Duration DistanceTo(NodeId peer) const;

  // The stamps of a heartbeat for `peer`. `led_since`: this node surely led then whatever it leads
  // now.
  void Stamp(NodeId peer, Instant led_since, Instant now, Heartbeat& heartbeat) const;

  // When what `peer` has surely seen was sent; Instant::min(): nothing of this link.
  [[nodiscard]] Instant SeenBy(NodeId peer) const;

  // How late the heartbeats of this node were, at the worst, in the last minute or two.
  [[nodiscard]] Duration Late(Instant now) const { return lateness_.Worst(now); }

  [[nodiscard]] std::vector<NodeId> ids() const;
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  void Confirm(NodeId reporter, const std::vector<NodeId>& hears, Instant now);

  struct Peer {
    std::string name;
    bool linked = false;
    Instant lost_at = Instant::min();  // It was not reachable from then on, or later is again.
    std::optional<Incarnation> incarnation = {};  // Under which it was heard last.
    std::map<uint32_t, Heartbeat> told = {};      // The latest of `incarnation`, by its shards.
    std::vector<NodeId> hears = {};               // Sorted. As it said last,
    Instant told_at = Instant::min();             // then.
    uint64_t suspicions = 0;
    std::deque<std::pair<uint64_t, Instant>> stamps = {};  // Its latest ones, and when they came.
    std::optional<Duration> round_trip = {};
  };

  void NotePace(NodeId peer, const Heartbeat& heartbeat, Instant now);
  void NoteRoundTrip(NodeId id, Peer& peer, const Heartbeat& heartbeat, Instant now);
  [[nodiscard]] bool IsDividedAsHere(const Peer& peer) const;

  const Options options_;
  const Shard shard_;
  std::map<NodeId, Peer> peers_;
  heartbeat::FailureDetector detector_;
  heartbeat::Pacer pacer_{detector_};
  heartbeat::Lateness lateness_;
  Instant beat_at_;
};

}  // namespace kvd::node
