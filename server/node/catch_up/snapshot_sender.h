// Sends snapshots of this node's replicas in chunks over the links. Each peer gets one at a time
// for its voters and one for its learners, so that no voter waits for a transfer that is paced.
// Chunks are kept until they are acknowledged, and sent again after a broken link.
//
// That limit holds for the node. Its shards take turns, one transfer each (turns.h).
//
// Timeouts need no timer, because heartbeats wake the node often enough.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/types.h"
#include "server/node/catch_up/congestion_window.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/core/settings.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class SnapshotSender {
 public:
  // Stream ids start above `last_stream`. They must not repeat across restarts.
  SnapshotSender(SnapshotOptions options, const Context& context, Effects& effects,
                 PeerOutbox& outbox, std::optional<Replicas>& replicas, uint64_t last_stream)
      : options_(options),
        context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas),
        last_stream_(last_stream) {}

  // Queues a snapshot in place of any earlier one for `to`. Raft is told how it ends.
  // REQUIRES: the partition has a local replica.
  void Want(PartitionId partition, const raft::ReplicaDescriptor& to);

  void OnChunkRead(partition::StreamId id, StatusOr<partition::Transfers::Chunk> chunk);
  void OnAck(NodeId peer, const SnapshotAck& ack);
  void OnLinkDown(NodeId peer);
  void OnLinkUp(NodeId peer);
  void OnTurn(const TurnKey& key);

  // nullopt if the stream has ended.
  [[nodiscard]] std::optional<PartitionId> PartitionOf(partition::StreamId id);

  // Ends the transfers that have become useless, starts the next, and reads and sends chunks.
  [[nodiscard]] bool is_idle() const { return channels_.empty(); }
  void Settle();

  void AddTo(Counts& counts) const;

 private:
  struct Order {
    PartitionId partition;
    ReplicaId from;
    Term term = 0;
    raft::ReplicaDescriptor to;
  };
  struct Chunk {
    std::string bytes;
    Instant sent_at = {};
    uint32_t times_sent = 0;
  };
  struct Stream {
    Order order;
    partition::StreamId id;
    Instant advanced_at;  // When it began, or a chunk was last acknowledged.
    Instant resent_at = Instant::min();
    std::deque<Chunk> chunks = {};  // Read, and not acknowledged.
    uint32_t first = 0;             // The sequence number of the first of them.
    uint32_t in_flight = 0;         // How many of them are sent.
    uint64_t in_flight_bytes = 0;
    uint64_t acknowledged_bytes = 0;
    bool is_reading = false;
    std::optional<raft::SnapshotPoint> complete = {};  // Set once the last chunk is read.
  };
  enum class Turn : uint8_t {
    kNone,       // This shard has not asked to send.
    kRequested,  // It waits for the first shard.
    kGranted,    // It may start one transfer.
    kUsed,       // It gives the turn back when that transfer ends.
  };
  // The transfers to the voters, or to the learners, of one peer.
  struct Channel {
    std::optional<Stream> stream;
    std::deque<Order> waiting;
    CongestionWindow window;
    // Whether the peer has acknowledged a chunk since the last failed transfer. Until it has, one
    // chunk is sent at a time, and a broken link or a timeout ends the transfer.
    bool has_answered = false;
    Turn turn = Turn::kNone;  // kUsed while there is a stream.
  };

  [[nodiscard]] Channel* Find(partition::StreamId id);
  [[nodiscard]] bool IsAwaited(const Order& order) const;
  void Review(Channel& channel);
  void StartInTurn(const TurnKey& key, Channel& channel);
  void StartNext(Channel& channel);
  void Pump(Channel& channel);
  void DropAcknowledged(Channel& channel);
  void Rewind(Channel& channel) const;
  void Abort(Channel& channel, std::string_view why);
  void End(Channel& channel, std::optional<raft::SnapshotPoint> sent = {});
  void Close(Channel& channel);
  void Remove(PartitionId partition, NodeId peer);
  void Report(const Order& order, std::optional<raft::SnapshotPoint> sent = {});

  const SnapshotOptions options_;
  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  uint64_t last_stream_;
  std::map<TurnKey, Channel> channels_;
  uint64_t sent_ = 0;
  uint64_t sent_bytes_ = 0;
};

}  // namespace kvd::node
