#include "server/node/catch_up/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "server/raft/follower_progress.h"
#include "server/topology/reports.h"

namespace kvd::node {

void SnapshotSender::Want(PartitionId partition, const raft::ReplicaDescriptor& to) {
  Remove(partition, to.node);
  const raft::Replica& leader = *replicas_->Find(partition);
  const bool is_learner =
      !leader.configuration().IsVoter(to.id) && partition != topology::kSystemPartition;
  const auto kind =
      is_learner ? TurnKey::Kind::kSnapshotToLearner : TurnKey::Kind::kSnapshotToVoter;
  channels_[{kind, to.node}].waiting.push_back({partition, leader.self().id, leader.term(), to});
}

void SnapshotSender::Remove(PartitionId partition, NodeId peer) {
  for (auto& [key, channel] : channels_) {
    if (key.peer != peer) continue;
    std::erase_if(channel.waiting, [&](const Order& each) { return each.partition == partition; });
    if (channel.stream && channel.stream->order.partition == partition) Close(channel);
  }
}

SnapshotSender::Channel* SnapshotSender::Find(partition::StreamId id) {
  for (auto& [key, channel] : channels_) {
    if (channel.stream && channel.stream->id == id) return &channel;
  }
  return nullptr;
}

std::optional<PartitionId> SnapshotSender::PartitionOf(partition::StreamId id) {
  const Channel* channel = Find(id);
  return channel == nullptr ? std::nullopt : std::optional(channel->stream->order.partition);
}

void SnapshotSender::OnChunkRead(partition::StreamId id,
                                 StatusOr<partition::Transfers::Chunk> chunk) {
  Channel* channel = Find(id);
  // The read may have reopened a cancelled stream.
  if (channel == nullptr) return effects_.chunk_closes.push_back(id);
  if (!chunk.ok()) return End(*channel);
  Stream& stream = *channel->stream;
  KVD_CHECK(stream.is_reading && !stream.complete, "one chunk is read at a time, up to the last");
  stream.is_reading = false;
  stream.complete = std::move(chunk->complete);
  stream.chunks.push_back({std::move(chunk->bytes)});
}

void SnapshotSender::OnAck(NodeId peer, const SnapshotAck& ack) {
  Channel* channel = Find(partition::StreamId{ack.stream});
  if (channel == nullptr || channel->stream->order.to.node != peer) return;
  Stream& stream = *channel->stream;
  if (ack.sequence < stream.first || ack.sequence - stream.first >= stream.chunks.size()) return;
  channel->has_answered = true;
  if (!ack.ok || !IsAwaited(stream.order)) return End(*channel);
  while (stream.first <= ack.sequence) DropAcknowledged(*channel);
  stream.advanced_at = context_.now;
  raft::Replica& leader = replicas_->Change(stream.order.partition)->raft();
  leader.OnSnapshotAdvanced(stream.order.to.id, stream.acknowledged_bytes, context_.now);
  if (!stream.complete || !stream.chunks.empty()) return;
  ++sent_;
  End(*channel, stream.complete);
}

void SnapshotSender::DropAcknowledged(Channel& channel) {
  Stream& stream = *channel.stream;
  const Chunk& chunk = stream.chunks.front();
  if (stream.in_flight > 0) {
    // The answer to a repeated chunk may be that to its first copy, and would seem too quick.
    if (chunk.times_sent == 1) {
      channel.window.OnAck(chunk.bytes.size(), stream.in_flight_bytes,
                           context_.now - chunk.sent_at);
    }
    KVD_CHECK_OP(>=, stream.in_flight_bytes, chunk.bytes.size());
    --stream.in_flight;
    stream.in_flight_bytes -= chunk.bytes.size();
  }
  stream.acknowledged_bytes += chunk.bytes.size();
  ++stream.first;
  stream.chunks.pop_front();
}

// Raft asks for the waiting snapshots again when the peer is back.
void SnapshotSender::OnLinkDown(NodeId peer) {
  for (auto& [key, channel] : channels_) {
    if (key.peer != peer) continue;
    for (const Order& order : std::exchange(channel.waiting, {})) Report(order);
    if (channel.stream && !channel.has_answered) End(channel);
  }
}

void SnapshotSender::OnLinkUp(NodeId peer) {
  for (auto& [key, channel] : channels_) {
    if (key.peer == peer && channel.stream && channel.has_answered) Rewind(channel);
  }
}

void SnapshotSender::Rewind(Channel& channel) const {
  channel.stream->in_flight = 0;
  channel.stream->in_flight_bytes = 0;
  channel.stream->resent_at = context_.now;
  channel.window.OnLoss();
}

void SnapshotSender::Settle() {
  for (auto& [key, channel] : channels_) {
    if (channel.stream) Review(channel);
    if (!channel.stream) StartInTurn(key, channel);
    if (channel.stream) Pump(channel);
  }
  std::erase_if(channels_, [](const auto& each) {
    return !each.second.stream && each.second.turn == Turn::kNone;
  });
}

void SnapshotSender::StartInTurn(const TurnKey& key, Channel& channel) {
  if (channel.turn == Turn::kGranted) {
    while (!channel.stream && !channel.waiting.empty()) StartNext(channel);
    channel.turn = Turn::kUsed;
  }
  if (channel.turn == Turn::kUsed && !channel.stream) {
    effects_.shard_mail.SendToFirst(TurnRelease{key, context_.shard.index});
    channel.turn = Turn::kNone;
  }
  if (channel.turn == Turn::kNone && !channel.waiting.empty()) {
    effects_.shard_mail.SendToFirst(TurnRequest{key, context_.shard.index});
    channel.turn = Turn::kRequested;
  }
}

void SnapshotSender::OnTurn(const TurnKey& key) {
  Turn& turn = channels_[key].turn;
  KVD_CHECK(turn == Turn::kRequested, "only a requested turn is granted");
  turn = Turn::kGranted;
}

// Whether the leader that asked for the snapshot still waits for it.
bool SnapshotSender::IsAwaited(const Order& order) const {
  const raft::Replica* leader = replicas_->Find(order.partition);
  if (leader == nullptr || leader->self().id != order.from || leader->term() != order.term) {
    return false;
  }
  const auto progress = leader->ProgressOf(order.to.id);
  return progress && progress->snapshot;
}

void SnapshotSender::Review(Channel& channel) {
  const Stream& stream = *channel.stream;
  const LocalReplica* leader = replicas_->Get(stream.order.partition);
  if (!IsAwaited(stream.order) || !leader->MayServe()) return End(channel);
  const Duration timeout = channel.has_answered ? raft::kPinTimeout : options_.timeout;
  if (context_.now >= stream.advanced_at + timeout) {
    return Abort(channel, "it makes no progress; check the peer, its disk and the network");
  }
  if (leader->raft().ProgressOf(stream.order.to.id)->needs_after + 1 < leader->raft().first()) {
    return Abort(channel,
                 "the log after it is gone; free disk space, or raise storage.log_retention");
  }
  if (context_.now >= std::max(stream.advanced_at, stream.resent_at) + options_.timeout) {
    Rewind(channel);
  }
}

void SnapshotSender::StartNext(Channel& channel) {
  const Order order = channel.waiting.front();
  channel.waiting.pop_front();
  if (!IsAwaited(order)) return;
  last_stream_ = context_.shard.NumberAbove(last_stream_);
  channel.stream = Stream{order, partition::StreamId{last_stream_}, context_.now};
  replicas_->Change(order.partition)->raft().OnSnapshotAdvanced(order.to.id, 0, context_.now);
}

// Sends what the window admits, and reads one chunk ahead.
void SnapshotSender::Pump(Channel& channel) {
  Stream& stream = *channel.stream;
  const Order& order = stream.order;
  KVD_CHECK(channel.turn == Turn::kUsed, "a transfer holds the node's turn");
  KVD_CHECK_OP(<=, stream.in_flight, stream.chunks.size());
  KVD_CHECK(stream.in_flight > 0 || stream.in_flight_bytes == 0,
            "only sent chunks fill the window");
  for (; stream.in_flight < stream.chunks.size(); ++stream.in_flight) {
    Chunk& chunk = stream.chunks[stream.in_flight];
    if (stream.in_flight > 0 && !channel.has_answered) return;
    if (!channel.window.Admits(stream.in_flight_bytes, chunk.bytes.size())) return;
    chunk.sent_at = context_.now;
    ++chunk.times_sent;
    stream.in_flight_bytes += chunk.bytes.size();
    sent_bytes_ += chunk.bytes.size();
    outbox_.FrameTo(order.to.node)
        .chunks.push_back({.group = GroupOf(order.partition),
                           .from = order.from,
                           .to = order.to.id,
                           .stream = stream.id.value,
                           .sequence = stream.first + stream.in_flight,
                           .bytes = chunk.bytes});
  }
  if (stream.complete || std::exchange(stream.is_reading, true)) return;
  effects_.chunk_reads.push_back({stream.id, order.partition});
}

void SnapshotSender::Abort(Channel& channel, std::string_view why) {
  const Stream& stream = *channel.stream;
  effects_.log.push_back({LogLevel::kWarn,
                          "node",
                          "a snapshot must begin again: " + std::string(why),
                          {{"partition", stream.order.partition.value},
                           {"peer", context_.NameOf(stream.order.to.node)},
                           {"sent_bytes", stream.acknowledged_bytes}}});
  End(channel);
}

void SnapshotSender::End(Channel& channel, std::optional<raft::SnapshotPoint> sent) {
  if (!sent) channel.has_answered = false;  // The peer may be gone.
  Report(channel.stream->order, std::move(sent));
  Close(channel);
}

void SnapshotSender::Close(Channel& channel) {
  effects_.chunk_closes.push_back(channel.stream->id);
  channel.stream.reset();
}

void SnapshotSender::Report(const Order& order, std::optional<raft::SnapshotPoint> sent) {
  if (!IsAwaited(order)) return;
  replicas_->Change(order.partition)->OnSnapshotSent(order.to.id, std::move(sent));
}

void SnapshotSender::AddTo(Counts& counts) const {
  counts.snapshots_sent = sent_;
  counts.snapshot_sent_bytes = sent_bytes_;
}

}  // namespace kvd::node
