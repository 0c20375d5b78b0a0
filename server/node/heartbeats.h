// What a node tells its peers of itself with every heartbeat: its load, its clock, whether it may
// be given leadership, what its disk has room for, whom it hears, and which of its groups lack
// replicas. The same frame carries the beats of the groups that are led here.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/peers/clocks.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/leadership.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class Heartbeats {
 public:
  Heartbeats(Instant now, const Context& context, PeerOutbox& outbox, std::optional<Peers>& peers,
             std::optional<Replicas>& replicas, const DiskSpace& disk, const Damage& damage,
             const Leadership& leadership, const Clocks& clocks)
      : started_at_(now),
        context_(context),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        disk_(disk),
        damage_(damage),
        leadership_(leadership),
        clocks_(clocks) {}

  // Once per interval, to every peer for which this node does not pause. REQUIRES: founded.
  void Send(Instant now);

  // Those that cannot wait for the next interval, if any. REQUIRES: founded.
  void SendUrgent(Instant now);

  // To a peer whose link is up: it need not wait for the next beat to know that the link works.
  void SendTo(NodeId peer, Instant now);

  // Of this shard; disk and entries that are behind are told by the first one.
  [[nodiscard]] Load LoadAt(Instant now) const;

  // Groups of the whole cluster that lack replicas, as far as their leaders have told their peers.
  // REQUIRES: founded.
  [[nodiscard]] Weakened FindWeakened() const;

 private:
  void SendDue(bool is_beat, Instant now);

  // Brings `common_` up to date.
  void Refresh(Instant now);
  [[nodiscard]] Heartbeat Make(NodeId peer, Instant now) const;

  const Instant started_at_;
  const Context& context_;
  PeerOutbox& outbox_;
  std::optional<Peers>& peers_;        // None before founding.
  std::optional<Replicas>& replicas_;  // Likewise.
  const DiskSpace& disk_;
  const Damage& damage_;
  const Leadership& leadership_;
  const Clocks& clocks_;
  Heartbeat common_;  // What is the same for all peers, as they were told last.
};

}  // namespace kvd::node
