#include "server/node/catch_up/snapshot_receiver.h"

#include <chrono>
#include <utility>

#include "common/check.h"
#include "server/topology/reports.h"

namespace kvd::node {

void SnapshotReceiver::OnChunk(NodeId peer, SnapshotChunk chunk) {
  effects_.chunk_writes.push_back({.stream = partition::StreamId{chunk.stream},
                                   .partition = PartitionOf(chunk.group),
                                   .peer = peer,
                                   .bytes = std::move(chunk.bytes),
                                   .sequence = chunk.sequence});
}

void SnapshotReceiver::Refuse(NodeId peer, const SnapshotChunk& chunk) {
  outbox_.FrameTo(peer).chunk_acks.push_back({.stream = chunk.stream, .sequence = chunk.sequence});
}

void SnapshotReceiver::OnWritten(const ChunkWritten& chunk) {
  if (chunk.is_early) return;
  if (!chunk.ok || !IsPaced(chunk.partition)) return Acknowledge(chunk);
  delayed_.push_back(chunk);
  const std::chrono::microseconds cost(chunk.bytes * 1'000'000 / bytes_per_second_);
  effects_.shard_mail.SendToFirst(
      TurnRequest{{TurnKey::Kind::kChunkAck}, context_.shard.index, cost});
}

bool SnapshotReceiver::IsPaced(PartitionId partition) const {
  const raft::Replica* replica = replicas_->Find(partition);
  return partition != topology::kSystemPartition && replica != nullptr &&
         !replica->configuration().IsVoter(replica->self().id);
}

void SnapshotReceiver::OnTurn() {
  KVD_CHECK(!delayed_.empty(), "a turn is granted once for each chunk");
  Acknowledge(delayed_.front());
  delayed_.pop_front();
}

void SnapshotReceiver::Acknowledge(const ChunkWritten& chunk) {
  outbox_.FrameTo(chunk.peer)
      .chunk_acks.push_back(
          {.stream = chunk.stream.value, .sequence = chunk.sequence, .ok = chunk.ok});
}

}  // namespace kvd::node
