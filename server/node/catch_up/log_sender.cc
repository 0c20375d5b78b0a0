#include "server/node/catch_up/log_sender.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/check.h"
#include "server/raft/entry_log.h"

namespace kvd::node {

void LogSender::Want(const FetchJob& job) {
  const auto* member = replicas_->Find(job.partition)->configuration().Find(job.fetch.follower);
  if (member != nullptr) peers_[member->node].waiting.push_back(job);
}

void LogSender::OnFetched(PartitionId partition, ReplicaId follower,
                          StatusOr<std::vector<storage::LogEntry>> read) {
  if (!read.ok()) LogFailure(partition, read.status());
  auto entries = std::move(read).value_or(std::vector<storage::LogEntry>());
  if (Batch* batch = FindUnread(partition, follower)) {
    batch->bytes = 0;
    for (const storage::LogEntry& entry : entries) batch->bytes += raft::BytesOf(entry);
    batch->last = entries.empty() ? 0 : entries.back().index;
    batch->sent_at = context_.now;
    last_batch_bytes_ = batch->bytes;
    sent_bytes_ += batch->bytes;
  }
  if (LocalReplica* replica = replicas_->Change(partition)) {
    replica->raft().OnFetched(follower, std::move(entries));
  }
}

void LogSender::LogFailure(PartitionId partition, const Status& status) {
  if (status.code() == StatusCode::kOutOfRange || context_.now < quiet_until_) return;
  quiet_until_ = context_.now + std::chrono::minutes(1);
  effects_.log.push_back({LogLevel::kWarn,
                          "node",
                          "cannot read the log for a replica that lags, which may need a snapshot "
                          "instead; check the disk",
                          {{"partition", partition.value}, {"error", Message(status)}}});
}

LogSender::Batch* LogSender::FindUnread(PartitionId partition, ReplicaId follower) {
  for (auto& [node, peer] : peers_) {
    for (Batch& batch : peer.batches) {
      if (batch.partition == partition && batch.follower == follower && !batch.last) return &batch;
    }
  }
  return nullptr;
}

// A batch stops counting after a while, so that replicas that never answer do not block the others.
bool LogSender::IsInFlight(const Batch& batch) const {
  constexpr Duration kLostAfter = std::chrono::seconds(10);
  if (!batch.last) return true;
  const raft::Replica* replica = replicas_->Find(batch.partition);
  if (replica == nullptr || context_.now >= batch.sent_at + kLostAfter) return false;
  const auto progress = replica->ProgressOf(batch.follower);
  return progress && progress->match < *batch.last && *batch.last <= progress->sent;
}

void LogSender::Settle() {
  fullest_window_bytes_ = 0;
  for (auto& [node, peer] : peers_) {
    fullest_window_bytes_ = std::max(fullest_window_bytes_, FillWindow(peer));
    KVD_CHECK(peer.waiting.empty() || !peer.batches.empty(), "a read waits only behind another");
  }
  std::erase_if(peers_, [](const auto& each) { return each.second.batches.empty(); });
}

uint64_t LogSender::FillWindow(Peer& peer) {
  // The other shards may be sending to another peer. Half a window keeps one group at full speed.
  const uint64_t window =
      std::max(context_.ShareOf(window_bytes_, &ShardUsage::catch_up_bytes), window_bytes_ / 2);
  std::erase_if(peer.batches, [this](const Batch& batch) { return !IsInFlight(batch); });
  uint64_t bytes = 0;
  for (const Batch& batch : peer.batches) bytes += batch.bytes;
  for (; !peer.waiting.empty(); peer.waiting.pop_front()) {
    const FetchJob& job = peer.waiting.front();
    const uint64_t expected = std::max(job.fetch.max_bytes, last_batch_bytes_);
    if (bytes + expected > window && !peer.batches.empty()) break;
    bytes += expected;
    peer.batches.push_back({job.partition, job.fetch.follower, expected});
    effects_.fetches.push_back(job);
  }
  return bytes;
}

}  // namespace kvd::node
