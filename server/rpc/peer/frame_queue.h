// A bounded queue of the messages for one peer that accumulate while a frame is being sent. It
// divides them among frames of a limited size, but never divides a message; see multiplexer.h.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "server/node/core/messages.h"

namespace kvd::rpc {

class FrameQueue {
 public:
  struct Options {
    uint64_t max_frame_bytes = 256U << 10U;  // A frame is closed once it holds this much.
    // The queue's size limit, not counting heartbeats and snapshot chunks. An empty queue takes a
    // message of any size.
    uint64_t max_queued_bytes = 4U << 20U;
    // Further room for committed entries, so that replicas that catch up displace nothing else.
    uint64_t max_catch_up_bytes = 16U << 20U;
  };

  explicit FrameQueue(Options options) : options_(options) {}

  // Queues the contents of `frame`. A heartbeat replaces a queued one of the same shard, and each
  // outgoing frame carries at most one. If the queue is full, forwarded requests are dropped and
  // their ids returned; Raft messages and scan batches are dropped, and time out; replies are
  // queued, but their data is replaced by a refusal. Membership messages are small and always
  // queued.
  [[nodiscard]] std::vector<uint64_t> Add(node::Frame&& frame);

  // The next frame; nullopt if nothing is queued.
  [[nodiscard]] std::optional<node::Frame> Take();

  [[nodiscard]] bool empty() const;
  [[nodiscard]] const std::deque<node::GroupMessage>& raft() const { return raft_; }
  [[nodiscard]] const std::deque<node::Forward>& forwards() const { return forwards_; }

 private:
  [[nodiscard]] bool ReserveSpace(uint64_t bytes);
  [[nodiscard]] bool ReserveSpace(const node::GroupMessage& message);

  // Watches can send thousands of messages at once, and leave half of the queue to the others.
  [[nodiscard]] bool MustYield(bool is_of_watch) const {
    return is_of_watch && queued_bytes_ > options_.max_queued_bytes / 2;
  }
  void AddMembership(node::Membership& from);
  void TakeNewer(node::Heartbeat heartbeat);

  const Options options_;
  topology::Envelope envelope_;
  std::map<uint32_t, node::Heartbeat> heartbeats_;  // The newest unsent heartbeat of each shard.
  std::deque<node::GroupMessage> raft_;
  bool reply_now_ = false;
  std::deque<node::ForwardReply> replies_;
  std::deque<node::Forward> forwards_;
  std::deque<node::ScanBatch> scan_batches_;
  std::deque<node::SnapshotAck> chunk_acks_;
  std::deque<node::SnapshotChunk> chunks_;
  node::Membership membership_;
  std::vector<uint64_t> cuts_;
  std::vector<uint64_t> released_;  // Snapshots.
  std::vector<node::RollCall> roll_calls_;
  uint64_t queued_bytes_ = 0;
  uint64_t catch_up_bytes_ = 0;  // Not part of `queued_bytes_`.
};

}  // namespace kvd::rpc
