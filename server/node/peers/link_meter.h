// Measures this node's links for the SlownessDetector: whether heartbeats wait in a queue, how much
// data flows, and how long a probe takes.
//
// A probe is a heartbeat that is padded to heartbeat::kProbeBytes. The peer echoes it in its next
// heartbeat, which is padded too. A probe goes to the quickest peer, so its time says how slow this
// node's own end is. The node also asks a few peers to send probes among themselves, for
// comparison.
//
// A traffic shaper lets a short burst pass at full speed, so one probe can make a slow link look
// fast. A *series* of probes uses that burst up. Each follows at once on the echo of the last,
// until two in a row are slow or 1 MiB has passed. The better of the last two times is the result.
// Only one probe is in flight, so a series holds up other messages no longer than a single probe
// does.
//
// Every shard counts the data that it receives. Only shard 0 sends and echoes probes.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/peers/peers.h"

namespace kvd::node {

class LinkMeter {
 public:
  LinkMeter(const Context& context, std::optional<Peers>& peers)
      : context_(context), peers_(peers) {}

  void OnFrame(NodeId peer, const Frame& frame);
  void ForgetPeer(NodeId peer) { links_.erase(peer); }

  // Fills in the probe, the echo and the traffic for a heartbeat to `peer`.
  void AddTo(NodeId peer, SpeedReport& report);

  // Ends a period of measuring, which has lasted `length`. Returns true if most heartbeats had to
  // wait in a queue, to whichever peer they went.
  [[nodiscard]] bool EndPeriod(Duration length);

  // Sends a probe or a series, unless one is under way or has only just been sent.
  void Probe(bool is_series);

  // Asks some peers for a probe or a series of their own, until the period ends.
  void AskPeersToProbe(bool is_series);

  struct Probed {
    Duration took{};        // Without the round trip of a small message.
    Duration round_trip{};  // Of a small message to the same peer.
    Instant at;
  };
  // The result of the latest probe; nullopt if none has come back in the last seconds.
  [[nodiscard]] std::optional<Probed> RecentProbe() const;

  // The data that the node sends to its peers or receives from them, whichever is more.
  [[nodiscard]] uint64_t BytesPerSecond() const;

 private:
  struct Link {
    // The shortest round trips in the current window of some minutes, and in the one before it.
    Duration shortest = Duration::max();
    Duration shortest_before = Duration::max();
    std::optional<Duration> usual_round_trip = {};  // A moving average.
    uint32_t round_trips = 0;                       // Of this period, like the next two.
    uint32_t queued_round_trips = 0;
    uint64_t received_bytes = 0;
    uint64_t received_per_second = 0;
    bool is_probe_due = false;
    bool is_asked_to_probe = false;
    uint64_t probe_to_echo = 0;  // The timestamp of the peer's probe; 0: there is none.
    Instant probe_arrived_at = {};
    bool echoes_series = false;

    [[nodiscard]] Duration base() const { return std::min(shortest, shortest_before); }
  };

  struct Series {
    NodeId peer;
    Instant began_at;
    uint32_t echoes = 0;
    Duration latest = Duration::max();  // The time of the latest probe.
  };

  void NoteRoundTrip(Link& link, const Heartbeat& heartbeat) const;
  void NoteProbes(NodeId peer, Link& link, const SpeedReport& report);
  void NoteEcho(NodeId peer, Link& link, Duration took);
  [[nodiscard]] std::vector<NodeId> QuickestPeers() const;
  [[nodiscard]] std::optional<Duration> AgeOf(uint64_t timestamp) const;

  const Context& context_;
  std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::map<NodeId, Link> links_;
  Instant window_began_at_ = context_.now;
  Instant may_probe_at_ = Instant::min();
  Instant may_probe_for_peer_at_ = Instant::min();
  bool asks_for_series_ = false;
  std::optional<Series> series_;  // The one that this node is sending.
  std::optional<Probed> probed_;
};

}  // namespace kvd::node
