#include "server/node/catch_up/snapshot_receiver.h"

#include <algorithm>
#include <chrono>

#include "server/node/core/shard.h"
#include "server/topology/reports.h"

namespace kvd::node {
namespace {

// So much unused time is credited to the next chunks.
constexpr Duration kChunkBurst = std::chrono::milliseconds(250);

// No acknowledgement waits longer, whatever the rate is, because its sender would time out.
constexpr Duration kLongestAckDelay = SnapshotOptions().timeout / 2;

}  // namespace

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
  if (context_.shard.is_first()) return Pace(chunk);
  effects_.shard_messages[kFirstShard].paced_chunks.push_back(chunk);
}

bool SnapshotReceiver::IsPaced(PartitionId partition) const {
  const raft::Replica* replica = replicas_->Find(partition);
  return partition != topology::kSystemPartition && replica != nullptr &&
         !replica->configuration().IsVoter(replica->self().id);
}

void SnapshotReceiver::Pace(const ChunkWritten& chunk) {
  const Instant now = context_.now;
  const std::chrono::microseconds cost(chunk.bytes * 1'000'000 / bytes_per_second_);
  paid_until_ = std::min(std::max(paid_until_, now - kChunkBurst) + cost, now + kLongestAckDelay);
  delayed_.emplace_back(paid_until_, chunk);
  Advance();
}

void SnapshotReceiver::Advance() {
  for (; NextWakeAt() <= context_.now; delayed_.pop_front()) Acknowledge(delayed_.front().second);
}

void SnapshotReceiver::Acknowledge(const ChunkWritten& chunk) {
  outbox_.FrameTo(chunk.peer)
      .chunk_acks.push_back({.stream = chunk.stream.value,
                             .sequence = chunk.sequence,
                             .ok = chunk.ok,
                             .resumable = true});
}

}  // namespace kvd::node
