// Transfers snapshots between this node's replicas and those of other nodes, in chunks over the
// links. There is one chunk in flight per stream and one active stream per peer, so that no
// operation or heartbeat waits for more than one chunk.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/types.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/core/settings.h"
#include "server/node/core/shard.h"

namespace kvd::node {

class Snapshots {
 public:
  // A chunk that is not acknowledged within `timeout` ends its stream. Raft then retries.
  using Options = SnapshotOptions;

  // Stream ids belong to `shard` and start above `last_stream`. They must not repeat across
  // restarts.
  Snapshots(Options options, Shard shard, uint64_t last_stream)
      : options_(options), shards_(shard.count), next_stream_(shard.NumberAbove(last_stream)) {}

  // A finished stream. `sent` is nullopt if the transfer failed.
  struct Ended {
    PartitionId partition;
    ReplicaId follower;
    std::optional<raft::SnapshotPoint> sent;
  };

  // Queues a snapshot from replica `from` to `to`. No-op if one is already queued or in progress.
  void Want(PartitionId partition, ReplicaId from, const raft::ReplicaDescriptor& to, Instant now);

  void OnChunkRead(partition::StreamId stream, StatusOr<partition::Transfers::Chunk> chunk,
                   Instant now);

  void OnAck(NodeId peer, const SnapshotAck& ack, Instant now);

  void OnChunk(NodeId peer, SnapshotChunk chunk);
  void OnChunkWritten(partition::StreamId stream, NodeId peer, bool ok);

  // Rejects a chunk that cannot be stored, so that the sender can start its next stream.
  void Refuse(NodeId peer, const SnapshotChunk& chunk) {
    acks_.emplace_back(peer, SnapshotAck{.stream = chunk.stream, .sequence = chunk.sequence});
  }

  // nullopt if the stream has ended.
  [[nodiscard]] std::optional<PartitionId> PartitionOf(partition::StreamId stream) const {
    const auto at = outgoing_.find(stream);
    return at == outgoing_.end() ? std::nullopt : std::optional(at->second.partition);
  }

  void OnLinkDown(NodeId peer);

  // Cancel the partition's outgoing streams: all of them, or the one to `peer`.
  void OnReplicaRemoved(PartitionId partition, Instant now);
  void GiveUp(PartitionId partition, NodeId peer, Instant now);
  void Advance(Instant now);
  [[nodiscard]] Instant NextWakeAt() const;

  // Moves pending work to `effects` and to the frames that `frame_to` returns. Returns the streams
  // that have ended.
  [[nodiscard]] std::vector<Ended> Collect(Effects& effects,
                                           const std::function<Frame&(NodeId)>& frame_to);

 private:
  struct Outgoing {
    PartitionId partition;
    ReplicaId from;
    raft::ReplicaDescriptor to;
    uint32_t sequence = 0;                             // The number of the chunk in flight.
    std::optional<raft::SnapshotPoint> complete = {};  // The snapshot, once its last chunk is sent.
    bool active = false;  // False while queued behind another stream to the same node.
    Instant give_up_at = Instant::max();
  };
  void StartNext(NodeId peer, Instant now);
  void EndWhere(const std::function<bool(const Outgoing&)>& is_over, Instant now);
  void End(std::map<partition::StreamId, Outgoing>::iterator at,
           std::optional<raft::SnapshotPoint> sent);

  const Options options_;
  const uint32_t shards_;
  uint64_t next_stream_;
  std::map<partition::StreamId, Outgoing> outgoing_;
  // For each incoming stream, the sequence number of the chunk that is being written to disk.
  std::map<std::pair<NodeId, partition::StreamId>, uint32_t> incoming_;
  std::vector<ChunkRead> reads_;
  std::vector<ChunkWrite> writes_;
  std::vector<partition::StreamId> closes_;
  std::vector<std::pair<NodeId, SnapshotChunk>> chunks_;
  std::vector<std::pair<NodeId, SnapshotAck>> acks_;
  std::vector<Ended> ended_;
};

}  // namespace kvd::node
