#include "server/rpc/peer/frame_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "server/node/core/full_link.h"
#include "server/node/core/request_table.h"

namespace kvd::rpc {
namespace {

constexpr uint64_t kOverhead = 64;  // The approximate size of a message without payload.

// Further ones are dropped. Their reads then ask by Raft heartbeats.
constexpr size_t kMaxRollCalls = 1024;

// Further ones are dropped. Their snapshots then lapse.
constexpr size_t kMaxReleases = 1024;

uint64_t SizeOf(const node::Forward& forward) {
  return kOverhead + node::SizeOf(forward.operation);
}

uint64_t SizeOf(const node::GroupMessage& message) {
  uint64_t bytes = kOverhead;
  const auto* append = std::get_if<raft::AppendRequest>(&message.message.body);
  if (append == nullptr) return bytes;
  for (const storage::LogEntry& entry : append->entries) bytes += kOverhead + entry.payload.size();
  return bytes;
}

bool IsForCatchUp(const node::GroupMessage& message) {
  const auto* append = std::get_if<raft::AppendRequest>(&message.message.body);
  return append != nullptr && append->previous_index < append->commit;
}

uint64_t CatchUpBytesOf(const node::Frame& frame) {
  uint64_t bytes = 0;
  for (const node::GroupMessage& message : frame.raft) {
    if (IsForCatchUp(message)) bytes += SizeOf(message);
  }
  return bytes;
}

uint64_t SizeOf(const node::ForwardReply& reply) {
  return kOverhead + node::DataBytesOf(reply.result);
}

uint64_t SizeOf(const node::ScanBatch& batch) {
  uint64_t bytes = kOverhead + sizeof(node::Commit) * batch.commits.size();
  for (const node::ScanBatch::Page& page : batch.pages) {
    bytes += kOverhead + page.query.range.start.size() + page.query.range.end.size();
  }
  return bytes;
}

uint64_t SizeOf(const node::SnapshotAck&) {
  return kOverhead;
}

uint64_t SizeOf(const node::SnapshotChunk& chunk) {
  return kOverhead + chunk.bytes.size();
}

// Moves membership messages to `to`. They are few and small, so max_queued_bytes ignores them.
template <typename T>
void Append(std::vector<T>& to, std::vector<T>& from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

template <typename T>
void Fill(std::deque<T>& from, std::vector<T>& to, uint64_t max, uint64_t& bytes) {
  if (from.empty()) return;
  to.reserve(std::min(from.size(), max / kOverhead));
  while (!from.empty() && bytes < max) {
    bytes += SizeOf(from.front());
    to.push_back(std::move(from.front()));
    from.pop_front();
  }
}

}  // namespace

bool FrameQueue::ReserveSpace(uint64_t bytes) {
  if (queued_bytes_ != 0 && queued_bytes_ + bytes > options_.max_queued_bytes) return false;
  queued_bytes_ += bytes;
  return true;
}

bool FrameQueue::ReserveSpace(const node::GroupMessage& message) {
  if (!IsForCatchUp(message)) return ReserveSpace(SizeOf(message));
  if (catch_up_bytes_ >= options_.max_catch_up_bytes) return false;
  catch_up_bytes_ += SizeOf(message);
  return true;
}

// Lists are appended. Other messages replace a queued one of the same kind.
void FrameQueue::AddMembership(node::Membership& from) {
  Append(membership_.not_here, from.not_here);
  Append(membership_.creates, from.creates);
  Append(membership_.inquiries, from.inquiries);
  Append(membership_.removals, from.removals);
  Append(membership_.reports, from.reports);
  Append(membership_.steps, from.steps);
  Append(membership_.step_answers, from.step_answers);
  Append(membership_.announced, from.announced);
  Append(membership_.join_answers, from.join_answers);
  Append(membership_.check_orders, from.check_orders);
  Append(membership_.check_reports, from.check_reports);
  if (from.poll) {
    membership_.poll = from.poll;
    membership_.halted = std::move(from.halted);
  }
  if (from.liveness_report) membership_.liveness_report = std::move(from.liveness_report);
  membership_.topology_wanted = membership_.topology_wanted || from.topology_wanted;
  if (!from.topology.empty()) membership_.topology = std::move(from.topology);
  if (from.superseded_by) membership_.superseded_by = from.superseded_by;
  if (from.forgotten) membership_.forgotten = from.forgotten;
  if (from.renewal) membership_.renewal = from.renewal;
}

// Queues a heartbeat. Its `settled` timestamp vouches for the freshness of the Raft messages sent
// with it. It is cleared if older Raft messages of the same shard are still queued.
void FrameQueue::TakeNewer(node::Heartbeat heartbeat) {
  const node::Shard shard = heartbeat.shard;
  const auto older = heartbeats_.find(shard.index);
  if (older != heartbeats_.end() && older->second.speed && heartbeat.speed) {
    heartbeat.speed->KeepProbesOf(*older->second.speed);
  }
  if (std::ranges::any_of(raft_, [&](const node::GroupMessage& message) {
        return shard.Holds(PartitionOf(message.group));
      })) {
    heartbeat.settled = 0;
  }
  heartbeats_.insert_or_assign(shard.index, std::move(heartbeat));
}

std::vector<uint64_t> FrameQueue::Add(node::Frame&& frame) {
  envelope_ = frame.envelope;
  if (frame.heartbeat) TakeNewer(*std::move(frame.heartbeat));
  reply_now_ = reply_now_ || frame.reply_now;
  for (node::GroupMessage& message : frame.raft) {
    if (ReserveSpace(message)) raft_.push_back(std::move(message));
  }
  for (node::ScanBatch& batch : frame.scan_batches) {
    if (ReserveSpace(SizeOf(batch))) scan_batches_.push_back(std::move(batch));
  }
  for (node::ForwardReply& reply : frame.replies) {
    if (MustYield(std::holds_alternative<node::WatchPage>(reply.result)) ||
        !ReserveSpace(SizeOf(reply))) {
      // The queue is full, so replace a reply that carries data by a refusal. Other replies are
      // kept, because a successful write must not be reported as refused.
      if (node::DataBytesOf(reply.result) > 0) reply.result = node::FullLink();
      queued_bytes_ += SizeOf(reply);
    }
    replies_.push_back(std::move(reply));
  }
  if (!frame.membership.empty()) AddMembership(frame.membership);
  Append(cuts_, frame.cuts);
  if (released_.size() < kMaxReleases) Append(released_, frame.released_snapshots);
  if (roll_calls_.size() < kMaxRollCalls) Append(roll_calls_, frame.roll_calls);
  // The senders' windows limit snapshot chunks and their acks. Chunks take no room from the rest.
  for (const node::SnapshotAck& ack : frame.chunk_acks) {
    queued_bytes_ += SizeOf(ack);
    chunk_acks_.push_back(ack);
  }
  std::ranges::move(frame.chunks, std::back_inserter(chunks_));
  std::vector<uint64_t> refused;
  for (node::Forward& forward : frame.forwards) {
    if (!MustYield(std::holds_alternative<node::WatchPoll>(forward.operation)) &&
        ReserveSpace(SizeOf(forward))) {
      forwards_.push_back(std::move(forward));
    } else {
      refused.push_back(forward.id);
    }
  }
  return refused;
}

bool FrameQueue::empty() const {
  return queued_bytes_ == 0 && heartbeats_.empty() && membership_.empty() && cuts_.empty() &&
         released_.empty() && roll_calls_.empty() && raft_.empty() && chunks_.empty();
}

std::optional<node::Frame> FrameQueue::Take() {
  std::optional<node::Frame> taken;  // Built in place, because a frame is costly to move.
  if (empty()) {
    reply_now_ = false;
    return taken;
  }
  node::Frame& frame = taken.emplace();
  frame.envelope = envelope_;
  frame.reply_now = reply_now_;
  if (!membership_.empty()) frame.membership = std::exchange(membership_, {});
  frame.cuts.swap(cuts_);
  frame.released_snapshots.swap(released_);
  frame.roll_calls.swap(roll_calls_);
  if (auto first = heartbeats_.begin(); first != heartbeats_.end()) {
    frame.heartbeat = std::move(heartbeats_.extract(first).mapped());
  }
  uint64_t bytes = 0;
  Fill(raft_, frame.raft, options_.max_frame_bytes, bytes);
  reply_now_ = reply_now_ && !raft_.empty();  // The flag stays set while Raft messages remain.
  Fill(replies_, frame.replies, options_.max_frame_bytes, bytes);
  Fill(forwards_, frame.forwards, options_.max_frame_bytes, bytes);
  Fill(scan_batches_, frame.scan_batches, options_.max_frame_bytes, bytes);
  Fill(chunk_acks_, frame.chunk_acks, options_.max_frame_bytes, bytes);
  const uint64_t of_catch_up = catch_up_bytes_ == 0 ? 0 : CatchUpBytesOf(frame);
  catch_up_bytes_ -= of_catch_up;
  queued_bytes_ -= bytes - of_catch_up;
  // Chunks are about as large as a frame. They close it at half of its room, so none carries two.
  Fill(chunks_, frame.chunks, (options_.max_frame_bytes + bytes) / 2, bytes);
  return taken;
}

}  // namespace kvd::rpc
