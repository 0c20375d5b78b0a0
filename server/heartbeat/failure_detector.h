// Decides, from the arrival times of frames alone, which peers to suspect. A suspicion may start an
// election; it never decides one.
//
// Pure: no clock, no timer, no I/O. The caller passes `now` to every call and asks NextChangeAt()
// when to call again, so a whole cluster of detectors can be driven by one virtual clock.
//
// If this node's event loop ran late, or more than half of its peers fell silent together, the
// fault is probably local (after Lifeguard, DSN'18). Each suspicion is then delayed by at most
// `max_doubt`, so that a node that was stopped and resumed hears its peers before it suspects them.
// There is no delay if the peer refused a connection. There is none either if another node also
// misses the peer, because nodes that share an overloaded machine all run late.
//
// Threading: confined to the shard that runs the node's heartbeats.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "common/types.h"

namespace kvd::heartbeat {

enum class PeerHealth : uint8_t { kAlive, kSuspect };

// Why a peer is suspected.
enum class Suspicion : uint8_t {
  kSilent,         // No frame arrived within the peer's timeout.
  kRefused,        // The peer refused a connection twice in a row.
  kDoesNotHearUs,  // The peer's frames arrive, but report that ours do not.
};

// "silent", "connection refused", "does not hear us", for logs and status.
[[nodiscard]] std::string_view SuspicionName(Suspicion suspicion);

// One peer's health changed. Reported once per change, in NodeId order.
struct HealthChange {
  NodeId peer;
  PeerHealth to = PeerHealth::kAlive;
  std::optional<Suspicion> why;  // Set if `to` is kSuspect.
};

// The failure detector's state for one peer. `health` is as Advance() last reported it.
struct PeerState {
  PeerHealth health = PeerHealth::kAlive;
  std::optional<Suspicion> why;     // Set if suspect: what started the suspicion.
  Instant since;                    // When `health` was reported, or the peer added.
  std::optional<Instant> heard_at;  // When the last frame arrived; silence counts from here.
  Duration average_gap{};           // The average time between the peer's frames.
  Duration round_trip{};
  // How long the peer may stay silent after `heard_at` before its timeout starts.
  Duration excused{};
};

class FailureDetector {
 public:
  // A peer's timeout is `gaps` times the average gap between its frames, clamped to [floor,
  // ceiling], plus one round trip to allow for the retransmission of a lost packet.
  struct Options {
    int gaps = 3;
    Duration floor = std::chrono::milliseconds(300);
    Duration ceiling = std::chrono::milliseconds(600);  // Must exceed floor.
    // An event loop that runs at most this late is not taken as a sign of a local fault.
    Duration on_time = std::chrono::milliseconds(50);
    // The longest time by which signs of a local fault delay a suspicion; 0: no delay.
    Duration max_doubt = std::chrono::milliseconds(500);

    // The time allowed for connecting, which is added to the timeout for a peer's first frame.
    Duration connecting{};
  };

  explicit FailureDetector(Options options);

  // Starts watching `peer`. A peer is granted `connecting` and a full `ceiling` before its first
  // frame is due, so that a cluster starting together does not suspect itself. Adding a peer twice
  // is a no-op.
  void Add(NodeId peer, Instant now);

  void Remove(NodeId peer);

  // Records a frame of any kind. Ignores peers not being watched: a removed node may still be
  // talking.
  // REQUIRES: `now` is not before an earlier frame of the same peer.
  void Heard(NodeId peer, Instant now);

  void SetRoundTrip(NodeId peer, Duration round_trip);

  // Lets `peer` stay silent for `pause` after each future frame before its timeout starts. A pause
  // in progress ends within `pause`. Ignores peers not being watched.
  void SetPause(NodeId peer, Duration pause, Instant now);

  // Another node reports that `peer` has been silent for half of the timeout. `peer` may no longer
  // pause its heartbeats (pacer.h), and is suspected if it stays silent for the other half. The
  // caller must therefore ask it for a heartbeat at once. Ignores peers that are not watched.
  void Missed(NodeId peer, Instant now);

  // When `peer` will have been silent for half its timeout; Instant::max() if it was never heard.
  [[nodiscard]] Instant OverdueAt(NodeId peer) const;

  // Records that `peer` last heard this node `ago` before sending its frame; nullopt: never since
  // it started. Call in addition to Heard(). While this age exceeds `ceiling`, the peer is
  // suspected even though its frames arrive. Ignores peers not being watched.
  void PeerHeardUs(NodeId peer, std::optional<Duration> ago, Instant now);

  // Records that `peer` refused a connection and, dialled again at once, refused again: it is
  // suspected without waiting for silence, until it is next heard.
  void Refused(NodeId peer, Instant now);

  // Records that another node does not hear `peer` either. Until `peer` is heard again, signs of a
  // local fault do not delay suspecting it. Ignores peers not being watched.
  void Confirm(NodeId peer, Instant now);

  // Records that this node's loop ran `by` late. Suspicions are then delayed for twice that time,
  // at most `max_doubt`. Lateness up to `on_time` is ignored. Advance() detects its own lateness,
  // so callers only report that of their other timers.
  void LoopWasLate(Duration by, Instant now);

  // Evaluates the peers that are due and returns the changes since the last call. Nothing changes
  // between calls, so Of() always agrees with the changes already reported. A call before
  // NextChangeAt() costs one comparison and returns nothing. A call well after NextChangeAt()
  // counts as lateness of the local loop.
  [[nodiscard]] std::vector<HealthChange> Advance(Instant now);

  // The health last reported for `peer`; kSuspect for a peer not being watched.
  [[nodiscard]] PeerHealth Of(NodeId peer) const;

  // Whether `peer` seems healthy. False if it is suspected, or if suspecting it is merely delayed.
  [[nodiscard]] bool IsHeard(NodeId peer, Instant now) const;

  // Returns the state of `peer`; nullopt if it is not being watched.
  [[nodiscard]] std::optional<PeerState> Describe(NodeId peer) const;

  // The earliest instant at which Advance() could report something; Instant::max() if never.
  [[nodiscard]] Instant NextChangeAt() const;

 private:
  struct Peer {
    PeerState state;
    Instant silent_at;    // When the peer's timeout ends.
    Instant heard_us_at;  // When the peer last heard this node; initially, its first frame.
    // At its last report, the peer had not heard this node for this long.
    Duration heard_us_before{};
    Duration pause{};
    bool refused = false;
    bool confirmed = false;  // Another node does not hear the peer either.
    Instant wake_at;         // When Advance() next checks this peer. It is the key in agenda_.
  };
  using Peers = std::map<NodeId, Peer>;  // Ordered, so that results are deterministic.

  [[nodiscard]] Duration TimeoutOf(const Peer& peer) const;
  [[nodiscard]] Duration Ceiling(const Peer& peer) const {
    return options_.ceiling + peer.state.round_trip;
  }
  [[nodiscard]] std::optional<Suspicion> Evidence(const Peer& peer, Instant now) const;
  [[nodiscard]] bool MostFellSilentTogether(Instant now) const;
  [[nodiscard]] std::optional<Instant> DoubtedUntil(NodeId peer, Suspicion why, Instant now);

  std::optional<HealthChange> Grade(Peers::iterator it, Instant now);
  void EndPauseBy(Peers::iterator it, Instant end, Instant now);
  void Reschedule(Peers::iterator it, Instant now);
  void WakeAt(Peers::iterator it, Instant at);

  const Options options_;
  Peers peers_;
  std::set<std::pair<Instant, NodeId>> agenda_;  // All peers, ordered by Peer::wake_at.

  std::map<NodeId, Instant> doubted_;       // Peers whose suspicion is delayed, and since when.
  Instant late_until_ = Instant::min();     // No suspicion before this, as the local loop was late.
  bool most_silent_ = false;                // Whether most peers were silent at the last Advance().
  Instant reconsider_at_ = Instant::max();  // When to recompute most_silent_; max(): no need.
};

}  // namespace kvd::heartbeat
