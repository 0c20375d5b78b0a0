// Stores the chunks of snapshots, and acknowledges them. It paces the transfers to learners by
// delaying their acknowledgements until their turn (turns.h). Voters are not paced, because their
// groups lack a replica.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class SnapshotReceiver {
 public:
  SnapshotReceiver(uint64_t bytes_per_second, const Context& context, Effects& effects,
                   PeerOutbox& outbox, const std::optional<Replicas>& replicas)
      : bytes_per_second_(bytes_per_second),
        context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas) {}

  void OnChunk(NodeId peer, SnapshotChunk chunk);
  void OnWritten(const ChunkWritten& chunk);

  // Rejects a chunk that cannot be stored, so that the sender can start its next stream.
  void Refuse(NodeId peer, const SnapshotChunk& chunk);

  // Acknowledges the oldest chunk that waits.
  void OnTurn();

 private:
  [[nodiscard]] bool IsPaced(PartitionId partition) const;
  void Acknowledge(const ChunkWritten& chunk);

  const uint64_t bytes_per_second_;
  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  std::deque<ChunkWritten> delayed_;         // A turn was requested for each.
};

}  // namespace kvd::node
