// What a node tells its peers of itself with every heartbeat: its load, its clock, whether it may
// be given leadership, what its disk has room for, whom it hears, and which of its groups lack
// replicas. The same frame carries the beats of the groups that are led here.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/clocks.h"
#include "server/node/context.h"
#include "server/node/disk_space.h"
#include "server/node/leadership.h"
#include "server/node/messages.h"
#include "server/node/peer_outbox.h"
#include "server/node/peers.h"
#include "server/node/replicas.h"

namespace kvd::node {

class Heartbeats {
 public:
  Heartbeats(Instant now, const Context& context, PeerOutbox& outbox,
             const std::optional<Peers>& peers, std::optional<Replicas>& replicas,
             const DiskSpace& disk, const Leadership& leadership, const Clocks& clocks)
      : started_at_(now),
        context_(context),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        disk_(disk),
        leadership_(leadership),
        clocks_(clocks) {}

  // To every peer. REQUIRES: founded.
  void Send(Instant now);

  // To a peer whose link is up: it need not wait for the next beat to know that the link works.
  void SendTo(NodeId peer, Instant now);

  // Of this shard; disk and entries that are behind are told by the first one.
  [[nodiscard]] Load LoadAt(Instant now) const;

  // Groups of the whole cluster that lack replicas, as far as their leaders have told their peers.
  // REQUIRES: founded.
  [[nodiscard]] Weakened FindWeakened() const;

 private:
  [[nodiscard]] Heartbeat Make(NodeId peer, const Load& load, Instant now) const;

  const Instant started_at_;
  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // None before founding.
  std::optional<Replicas>& replicas_;  // Likewise.
  const DiskSpace& disk_;
  const Leadership& leadership_;
  const Clocks& clocks_;
  Weakened weakened_;  // Groups led here, as the peers were told last.
};

}  // namespace kvd::node
